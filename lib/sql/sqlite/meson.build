sql_engine_sources += files('blob_functions.cpp', 'confinement.cpp', 'conversion_functions.cpp', 'engine.cpp',
  'number_functions.cpp', 'spelling_functions.cpp', 'sqlite_file.cpp', 'text_functions.cpp', 'virtual_table.cpp')
