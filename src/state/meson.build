state_sources = files('backup.cpp', 'batch.cpp', 'checkpoint.cpp', 'checksums.cpp', 'command_trace.cpp',
  'compact_copy.cpp', 'content.cpp', 'data_file.cpp', 'database.cpp', 'databases.cpp', 'directory.cpp', 'encoding.cpp',
  'environment.cpp', 'feed.cpp', 'file_claim.cpp', 'freed_pages.cpp', 'kept_views.cpp', 'keys.cpp',
  'last_checkpoint.cpp', 'lmdb.cpp', 'loaded.cpp', 'lock_file.cpp', 'new_checkpoint.cpp', 'observed_commands.cpp',
  'page.cpp', 'pages_in_use.cpp', 'payload.cpp', 'requests.cpp', 'rows.cpp', 'sessions.cpp', 'shape.cpp', 'skipped.cpp',
  'snapshot.cpp', 'space.cpp', 'splits.cpp', 'state_machine.cpp', 'store.cpp', 'timers.cpp', 'tree_search.cpp',
  'txn.cpp', 'txn_state.cpp', 'verification.cpp', 'voter_shapes.cpp', 'write_txn_state.cpp', 'writes.cpp')
state_lib = static_library('state', state_sources, override_options: large_units[state_sources.length()],
  dependencies: [files_dep, raft_dep, lmdb_dep, msgpack_dep, xxhash_dep])
state_dep = declare_dependency(link_with: state_lib, dependencies: [files_dep, raft_dep, lmdb_dep, xxhash_dep])
flotilla_parts += [state_lib]
