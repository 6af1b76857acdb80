db_sources += files('callers.cpp', 'tokens.cpp')
