cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'reference_order.cpp', 'targets.cpp')
