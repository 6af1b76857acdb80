test('raft', executable('test_raft', 'configuration_test.cpp', 'election_test.cpp', 'entry_test.cpp', 'invariants_test.cpp', 'membership_test.cpp',
  'progress_test.cpp',
  'quorum_test.cpp', 'read_index_test.cpp', 'regression_test.cpp', 'replication_test.cpp', 'snapshot_test.cpp', 'tail_test.cpp',
  'transfer_test.cpp', 'proposal_test.cpp', 'window_test.cpp',
  objects: raft_lib.extract_all_objects(recursive: false), dependencies: [raft_dep, test_dep]), suite: ['unit', 'main'])
test('raft_scenarios', executable('test_raft_scenarios', 'scenario_main.cpp', 'scenario.cpp', 'scenario_text.cpp',
  dependencies: [raft_dep, doctest_dep], include_directories: include_directories('..')),
  args: meson.current_source_dir() / 'scenarios', suite: 'unit')
