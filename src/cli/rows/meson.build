cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'results.cpp', 'targets.cpp')
