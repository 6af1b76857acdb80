db_sources += files('callers.cpp', 'consumer_permissions.cpp', 'tokens.cpp', 'sign_ins.cpp', 'end_users.cpp')
