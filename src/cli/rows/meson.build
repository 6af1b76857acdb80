cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'results.cpp', 'sql.cpp', 'sql_output.cpp', 'targets.cpp')
