# These tests reach the engine through a Store too. tests/state has lmdb/writes_test.cpp, because it needs the exception of `views`.
test('shapes', executable('test_shapes', 'lmdb/lopsided_test.cpp', 'lmdb/model_test.cpp',
  'lmdb/table_cursor_test.cpp', 'lmdb/tree_search_test.cpp', 'runs/runs_test.cpp',
  dependencies: [schema_dep, test_dep]), suite: ['unit', 'main'], timeout: 120)
test('buffer', executable('test_buffer', 'buffer/gaps_test.cpp', 'buffer/policy_test.cpp', 'buffer/twin_test.cpp', 'buffer/write_buffer_test.cpp',
  'lmdb/cold_pages_test.cpp', link_args: '-Wl,--wrap=madvise',
  dependencies: [schema_dep, files_testing_dep, test_dep]), suite: ['unit', 'threads', 'asan'], timeout: 120)
