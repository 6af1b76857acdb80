engine_sources += files('changed_pages.cpp', 'checkpoint.cpp', 'cold_pages.cpp', 'data_file.cpp', 'freed_pages.cpp',
  'lmdb.cpp', 'lock_file.cpp', 'page.cpp', 'pages_in_use.cpp', 'probe.cpp', 'space.cpp', 'splits.cpp',
  'tree_search.cpp', 'writes.cpp')
