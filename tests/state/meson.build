state_tests = executable('test_state', 'payload_test.cpp', 'requests_test.cpp', 'txn_test.cpp', 'sessions_test.cpp', 'store_test.cpp', 'batch_test.cpp', 'digest_test.cpp',
  'checkpoint_test.cpp', 'ended_test.cpp', 'environment_test.cpp', 'observed_commands_test.cpp', 'snapshot_test.cpp', 'crash_test.cpp',
  'timers_test.cpp', 'tree_search_test.cpp', 'install_test.cpp', 'store_format_test.cpp',
  override_options: as_one,
  dependencies: [state_dep, files_testing_dep, test_dep])
test('state', beside, args: [state_tests, sanitized ? '1' : '3'],
  suite: ['unit', 'threads'], timeout: 120)
# Apart from the others, because it tolerates one leak of LMDB's.
test('views', executable('test_views', 'views_test.cpp', 'writes_test.cpp', dependencies: [state_dep, test_dep]), suite: 'unit', timeout: 120)
test('shapes', executable('test_shapes', 'lopsided_test.cpp', 'model_test.cpp', override_options: as_one,
  dependencies: [state_dep, test_dep]), suite: 'unit', timeout: 120)
test('content', executable('test_content', 'content_test.cpp', dependencies: [state_dep, test_dep]), suite: 'unit')
test('state_typed', executable('test_state_typed', 'shape_test.cpp', 'typed_test.cpp', dependencies: [state_dep, msgpack_dep, test_dep]),
  suite: 'unit')
# Calls of LMDB that fail on command.
test('state_fault', executable('test_state_fault', 'fault_test.cpp',
    link_args: ['-Wl,--wrap=mdb_put', '-Wl,--wrap=mdb_cursor_put', '-Wl,--wrap=mdb_get', '-Wl,--wrap=mdb_txn_commit', '-Wl,--wrap=mdb_txn_begin', '-Wl,--wrap=fsync', '-Wl,--wrap=open64', '-Wl,--wrap=fdatasync', '-Wl,--wrap=sync_file_range', '-Wl,--wrap=msync', '-Wl,--wrap=mmap64'],
    dependencies: [state_dep, test_dep]),
  suite: 'unit')
