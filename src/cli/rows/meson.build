cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'loader_cycles.cpp', 'targets.cpp')
