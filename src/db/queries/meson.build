db_sources += files('live_queries.cpp', 'queries.cpp')
