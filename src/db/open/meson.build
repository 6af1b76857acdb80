db_sources += files('memory_limit.cpp', 'opening.cpp', 'option_checks.cpp', 'option_names.cpp', 'preload.cpp', 'rejoin.cpp')
