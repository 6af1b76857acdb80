http_sources += files('events.cpp', 'exchange.cpp', 'presence.cpp', 'routes.cpp')
