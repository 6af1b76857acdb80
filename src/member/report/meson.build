member_sources += files('announcer.cpp', 'readiness.cpp', 'recently.cpp', 'reporting.cpp', 'status_board.cpp')
