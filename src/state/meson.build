state_sources = files('store.cpp', 'time_reset.cpp')
foreach folder : ['values', 'access', 'lmdb', 'pairs', 'buffer', 'rows', 'runs', 'copies', 'txn', 'schema',
  'compatibility', 'tables', 'migration', 'earlier', 'apply', 'checkpoints']
  subdir(folder)
endforeach
state_lib = static_library('state', state_sources, override_options: large_units[state_sources.length()],
  dependencies: [encoding_dep, files_dep, raft_dep, lmdb_dep, xxhash_dep, openssl_dep])
state_dep = declare_dependency(link_with: state_lib, dependencies: [encoding_dep, files_dep, raft_dep, lmdb_dep, xxhash_dep])
flotilla_parts += [state_lib]
