state_sources += files('directory.cpp', 'last_checkpoint.cpp', 'loaded.cpp', 'new_checkpoint.cpp')
