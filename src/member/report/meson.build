member_sources += files('announcer.cpp', 'recently.cpp', 'reporting.cpp', 'status_board.cpp')
