http_sources += files('commands.cpp', 'live_queries.cpp', 'queries.cpp', 'sql.cpp', 'sign_ins.cpp')
