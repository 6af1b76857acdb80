state_sources += files('database.cpp', 'databases.cpp', 'environment.cpp', 'kept_views.cpp', 'query_scope.cpp', 'run_writes.cpp', 'txn.cpp', 'txn_state.cpp',
  'paced_check.cpp', 'verification.cpp', 'write_txn_state.cpp')
