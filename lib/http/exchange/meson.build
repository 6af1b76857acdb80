http_sources += files('events.cpp', 'exchange.cpp', 'routes.cpp')
