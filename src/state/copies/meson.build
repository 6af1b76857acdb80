state_sources += files('backup.cpp', 'compact_copy.cpp', 'content.cpp', 'foreign.cpp', 'page_walk.cpp',
  'snapshot.cpp', 'stored_tree.cpp')
