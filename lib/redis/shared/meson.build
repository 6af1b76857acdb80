redis_sources += files('channels.cpp', 'mailbox.cpp', 'statistics.cpp', 'tracking.cpp', 'wait.cpp', 'waiters.cpp')
