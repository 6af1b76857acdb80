db_sources += files('callers.cpp', 'consumer_permissions.cpp', 'expiring_tokens.cpp', 'tokens.cpp', 'sign_ins.cpp', 'end_users.cpp')
