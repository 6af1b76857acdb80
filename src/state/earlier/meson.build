state_sources += files('first_tokens.cpp', 'rules.cpp', 'sessions.cpp', 'wrapper.cpp')
