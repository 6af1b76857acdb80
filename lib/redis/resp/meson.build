redis_sources += files('parser.cpp', 'sum.cpp', 'text.cpp', 'writer.cpp')
