cli_sources += files('archive.cpp', 'doctor.cpp', 'doctor_report.cpp', 'explain.cpp', 'interface.cpp', 'log.cpp', 'recover.cpp', 'redis_entry.cpp',
  'replay.cpp', 'restore.cpp', 'skip.cpp', 'verify.cpp',
  'archive_changes.cpp', 'archive_reader.cpp', 'named_archive.cpp', 'old_rows.cpp', 'next_steps.cpp')
