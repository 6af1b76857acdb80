http_sources += files('backup.cpp', 'members.cpp', 'operations.cpp')
