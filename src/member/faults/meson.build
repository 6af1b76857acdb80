member_sources += files('faults.cpp', 'healing.cpp', 'space_watch.cpp')
