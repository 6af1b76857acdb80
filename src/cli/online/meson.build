cli_sources += files('bench.cpp', 'compare.cpp', 'data.cpp', 'members.cpp', 'migrate.cpp', 'quorum.cpp', 'status.cpp', 'top.cpp',
  'typed_rows.cpp', 'upkeep.cpp', 'watch.cpp')
