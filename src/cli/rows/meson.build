cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'targets.cpp')
