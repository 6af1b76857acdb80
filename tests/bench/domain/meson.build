# The workers of rows.py. ./dev bench installs RocksDB after Meson has configured, so they link it by name.
executable('on_flotilla', 'on_flotilla.cpp', dependencies: flotilla_dep, kwargs: bench)
executable('on_remote', 'on_remote.cpp', dependencies: flotilla_dep, kwargs: bench)
executable('on_ledger', 'on_ledger.cpp', dependencies: flotilla_dep, kwargs: bench)
executable('on_index', 'on_index.cpp', link_args: '-lsqlite3', dependencies: flotilla_dep, kwargs: bench)
executable('on_tpcc', 'on_tpcc.cpp', '../tpcc/on_flotilla.cpp', '../tpcc/on_sqlite.cpp', tpcc_shared_sources,
  link_args: '-lsqlite3', dependencies: flotilla_dep, kwargs: bench)
executable('on_lmdb', 'on_lmdb.cpp', dependencies: [lmdb_dep, threads_dep], kwargs: bench)
executable('on_rocksdb', 'on_rocksdb.cpp', link_args: '-lrocksdb', dependencies: flotilla_dep, kwargs: bench)
