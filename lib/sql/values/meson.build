sql_engine_sources += files('column.cpp', 'exact_result.cpp', 'key_part.cpp', 'notation.cpp', 'number.cpp',
  'record.cpp')
