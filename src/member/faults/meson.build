member_sources += files('faults.cpp', 'healing.cpp', 'skipping.cpp', 'space_watch.cpp')
