http_sources += files('answer.cpp', 'application.cpp', 'pattern.cpp', 'request.cpp')
