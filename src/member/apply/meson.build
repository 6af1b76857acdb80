member_sources += files('answers.cpp', 'applier.cpp', 'apply_queue.cpp', 'applying.cpp', 'blocked_calls.cpp', 'calls.cpp',
  'catch_up.cpp', 'confirming.cpp', 'differences.cpp', 'obstacle.cpp', 'record_exchange.cpp', 'suspensions.cpp', 'vote_exchange.cpp')
