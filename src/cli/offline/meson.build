cli_sources += files('archive.cpp', 'doctor.cpp', 'doctor_report.cpp', 'explain.cpp', 'log.cpp', 'recover.cpp', 'redis_entry.cpp',
  'replay.cpp', 'restore.cpp', 'skip.cpp', 'verify.cpp')
