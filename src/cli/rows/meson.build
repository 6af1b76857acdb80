cli_sources += files('export.cpp', 'import.cpp', 'loader.cpp', 'loader_cycles.cpp', 'results.cpp', 'sql.cpp', 'sql_output.cpp',
  'targets.cpp')
