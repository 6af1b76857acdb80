http_sources += files('admission.cpp', 'input.cpp', 'origins.cpp', 'text.cpp')
