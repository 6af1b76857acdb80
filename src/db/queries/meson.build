db_sources += files('attempt.cpp', 'canceller.cpp', 'live_queries.cpp', 'queries.cpp', 'query_run.cpp',
  'repeated_calls.cpp', 'transacting.cpp', 'transactions.cpp', 'waiting_calls.cpp')
