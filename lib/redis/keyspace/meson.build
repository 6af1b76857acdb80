redis_sources += files('elements.cpp', 'settings.cpp', 'space.cpp')
