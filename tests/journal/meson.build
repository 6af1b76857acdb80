test('journal', executable('test_journal', 'branches_test.cpp', 'effects_test.cpp', 'gaps_test.cpp', 'merging_test.cpp',
  'paced_check_test.cpp', 'redo_log_test.cpp', 'retention_test.cpp', 'spool_test.cpp', 'unconfirmed_test.cpp', 'writers_test.cpp',
  override_options: 'unity_size=10', objects: simulated_member, dependencies: [sim_member_dep, db_dep, test_dep]), suite: 'unit', timeout: 120)
test('consumers', executable('test_consumers', 'consumers_test.cpp', 'rejoin_test.cpp',
  dependencies: [db_dep, test_dep]), suite: ['unit', 'threads', 'asan'], timeout: 120, priority: 1)
