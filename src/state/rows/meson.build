state_sources += files('checksums.cpp', 'requests.cpp', 'rows.cpp', 'sessions.cpp', 'timers.cpp', 'voter_shapes.cpp')
