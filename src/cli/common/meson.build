cli_sources += files('bytes.cpp', 'connection.cpp', 'key_type.cpp', 'pipes.cpp', 'report.cpp', 'values.cpp',
  'reference_order.cpp')
