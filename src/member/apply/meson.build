member_sources += files('agreement.cpp', 'applier.cpp', 'apply_queue.cpp', 'calls.cpp')
