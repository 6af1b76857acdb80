state_tests = executable('test_state', 'values/payload_test.cpp', 'rows/requests_test.cpp', 'rows/request_index_test.cpp', 'earlier/rules_test.cpp', 'txn/txn_test.cpp', 'rows/sessions_test.cpp', 'store_test.cpp', 'apply/batch_test.cpp', 'apply/digest_test.cpp', 'apply/pending_test.cpp',
  'checkpoints/checkpoint_test.cpp', 'txn/ended_test.cpp', 'txn/environment_test.cpp', 'apply/observed_commands_test.cpp', 'copies/snapshot_test.cpp', 'checkpoints/crash_test.cpp',
  'rows/timers_test.cpp', 'rows/client_sessions_test.cpp', 'checkpoints/install_test.cpp', 'store_format_test.cpp',
  dependencies: [schema_dep, files_testing_dep, test_dep])
test('state', beside, args: [state_tests, sanitized ? '1' : '3'],
  suite: ['unit', 'threads', 'main', 'asan'], timeout: 120)
# Apart from the others, because it tolerates one leak of LMDB's.
test('views', executable('test_views', 'txn/checked_reads_test.cpp', 'txn/read_ahead_test.cpp', 'txn/read_budget_test.cpp', 'values/decision_test.cpp', 'txn/views_test.cpp', '../engine/lmdb/writes_test.cpp', dependencies: [schema_dep, test_dep]), suite: ['unit', 'asan'], timeout: 120)
test('content', executable('test_content', 'copies/content_test.cpp', dependencies: [schema_dep, test_dep]), suite: ['unit', 'main'])
test('state_typed', executable('test_state_typed', 'values/shape_test.cpp', 'txn/typed_test.cpp', dependencies: [schema_dep, msgpack_dep, test_dep]),
  suite: 'unit')
# Calls of LMDB that fail on command.
test('state_fault', executable('test_state_fault', 'fault_test.cpp',
    link_args: ['-Wl,--wrap=mdb_put', '-Wl,--wrap=mdb_cursor_put', '-Wl,--wrap=mdb_get', '-Wl,--wrap=mdb_cursor_open', '-Wl,--wrap=mdb_txn_commit', '-Wl,--wrap=mdb_txn_begin', '-Wl,--wrap=fsync', '-Wl,--wrap=open64', '-Wl,--wrap=fdatasync', '-Wl,--wrap=sync_file_range', '-Wl,--wrap=msync', '-Wl,--wrap=mmap64'],
    dependencies: [schema_dep, test_dep]),
  suite: 'unit')
