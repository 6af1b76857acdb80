state_sources += files('backup.cpp', 'compact_copy.cpp', 'content.cpp', 'snapshot.cpp', 'stored_tree.cpp')
