member_sources += files('healing.cpp', 'space_watch.cpp')
