cli_sources += files('bytes.cpp', 'connection.cpp', 'key_type.cpp', 'report.cpp')
