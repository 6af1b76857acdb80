state_sources += files('consumer_rows.cpp', 'permissions.cpp', 'sign_in_rows.cpp', 'suspension.cpp', 'token_rows.cpp')
