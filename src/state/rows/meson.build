state_sources += files('caveats.cpp', 'checksums.cpp', 'requests.cpp', 'rows.cpp', 'sessions.cpp', 'timers.cpp', 'voter_shapes.cpp')
