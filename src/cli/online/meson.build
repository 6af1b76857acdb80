cli_sources += files('bench.cpp', 'calls.cpp', 'compare.cpp', 'consumer.cpp', 'data.cpp', 'decisions.cpp',
  'follow.cpp', 'last_copies.cpp', 'may_stop.cpp', 'members.cpp', 'migrate.cpp', 'query.cpp', 'quorum.cpp',
  'row_change.cpp', 'status.cpp', 'suspend.cpp', 'timers.cpp', 'token.cpp', 'top.cpp', 'typed_rows.cpp', 'upkeep.cpp', 'watch.cpp')
