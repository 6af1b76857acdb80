member_sources += files('announcer.cpp', 'events.cpp', 'readiness.cpp', 'recently.cpp', 'reporting.cpp', 'status_board.cpp')
