# Only ./dev bench builds these, after it has installed RocksDB.
executable('on_flotilla', 'on_flotilla.cpp', dependencies: flotilla_dep,
  include_directories: '..', build_by_default: false)
executable('on_lmdb', 'on_lmdb.cpp', dependencies: [lmdb_dep, threads_dep],
  include_directories: '..', build_by_default: false)
executable('on_rocksdb', 'on_rocksdb.cpp', link_args: '-lrocksdb', dependencies: threads_dep,
  include_directories: '..', build_by_default: false)
