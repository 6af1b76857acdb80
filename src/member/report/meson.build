member_sources += files('announcer.cpp', 'recently.cpp', 'status_board.cpp')
