http_sources += files('answer.cpp', 'application.cpp', 'cross_origin.cpp', 'pattern.cpp', 'request.cpp',
  'token_check.cpp', 'values.cpp')
