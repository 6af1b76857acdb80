member_sources += files('agreement.cpp', 'applier.cpp', 'apply_queue.cpp', 'applying.cpp', 'blocked_calls.cpp', 'calls.cpp',
  'confirming.cpp', 'dispute.cpp', 'tally.cpp')
