redis_sources += files('elements.cpp', 'messages.cpp', 'settings.cpp', 'space.cpp', 'time_reset.cpp')
