state_sources += files('checksums.cpp', 'client_sessions.cpp', 'failed_timers.cpp', 'request_index.cpp', 'requests.cpp', 'rows.cpp',
  'sessions.cpp', 'timers.cpp', 'voter_shapes.cpp', 'voter_signatures.cpp')
