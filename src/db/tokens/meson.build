db_sources += files('callers.cpp', 'consumer_rights.cpp', 'tokens.cpp', 'sign_ins.cpp')
