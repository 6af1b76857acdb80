engine_sources += files('checked_pairs.cpp', 'direct_txn.cpp', 'lmdb_pairs.cpp', 'page_cursor.cpp')
