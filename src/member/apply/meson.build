member_sources += files('agreement.cpp', 'applier.cpp', 'apply_queue.cpp', 'applying.cpp', 'calls.cpp')
