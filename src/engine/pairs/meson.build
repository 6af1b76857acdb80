engine_sources += files('direct_txn.cpp', 'lmdb_pairs.cpp', 'page_cursor.cpp')
