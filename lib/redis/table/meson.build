redis_sources += files('call.cpp', 'catalogue.cpp', 'catalogue_replies.cpp', 'entry.cpp', 'scripts.cpp', 'user.cpp')
