db_sources += files('attempt.cpp', 'canceller.cpp', 'live_queries.cpp', 'queries.cpp', 'repeated_calls.cpp',
  'transactions.cpp', 'waiting_calls.cpp')
