state_sources += files('accepted_damage.cpp', 'database.cpp', 'databases.cpp', 'environment.cpp', 'kept_views.cpp', 'narrowed_number.cpp', 'needs.cpp', 'query_scope.cpp', 'run_writes.cpp', 'savepoints.cpp', 'timer_writes.cpp', 'txn.cpp', 'txn_state.cpp',
  'incremental_scrub.cpp', 'span_hash.cpp', 'verification.cpp', 'write_txn_state.cpp')
