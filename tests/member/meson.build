member_tests = executable('test_member', 'applier_test.cpp', 'calls_test.cpp', 'change_test.cpp', 'changes_test.cpp',
  'checkpoints_test.cpp', 'compaction_test.cpp', 'db_test.cpp', 'disk_forecast_test.cpp', 'identity_test.cpp', 'log_clock_test.cpp',
  'log_writer_test.cpp', 'membership_test.cpp', 'proposals_test.cpp', 'reads_test.cpp', 'recently_test.cpp', 'slow_command_test.cpp',
  'runs_test.cpp', 'snapshot_test.cpp', 'start_test.cpp', 'status_board_test.cpp',
  'sync_order_test.cpp', 'thread_executor_test.cpp', 'transfer_test.cpp',
  link_args: ['-Wl,--wrap=mdb_cursor_put', '-Wl,--wrap=mdb_txn_commit',  # applier_test.cpp
  '-Wl,--wrap=fsync', '-Wl,--wrap=fdatasync'],  # sync_order_test.cpp
  override_options: as_one,
  dependencies: [db_dep, files_testing_dep, test_dep], include_directories: include_directories('.'))
test('member', beside, args: [member_tests, sanitized ? '1' : '4'],
     suite: ['unit', 'threads'], timeout: 300, priority: 1)
# These tests mostly wait for elections, so they run beside the others.
members_tests = executable('test_members', 'command_sets_test.cpp', 'map_test.cpp', 'members_test.cpp', 'requests_test.cpp',
  dependencies: [db_dep, test_dep], include_directories: include_directories('.'))
test('members', beside, args: [members_tests, sanitized ? '2' : '6'],
     suite: ['unit', 'threads'], timeout: 300, priority: 2)
# Uses up the file descriptors and threads of its own process.
test('shortage',
     executable('test_shortage', 'shortage_test.cpp', link_args: '-Wl,--wrap=epoll_ctl',
                dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: 'process', timeout: 120)
test('misuse',
     executable('test_misuse', 'misuse_test.cpp',
                dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'], timeout: 120)
# Also runs the program `flotilla`, python3 and LMDB's tools.
doctor_tests = executable('test_doctor', 'doctor_test.cpp', 'flipped_bit_test.cpp', 'program_test.cpp',
  'recovery_page_test.cpp', 'verdict_test.cpp', link_with: [cli_lib, standard_lib],
  dependencies: [db_dep, test_dep], include_directories: [include_directories('.'), lib_include])
test('doctor', beside, args: [doctor_tests, sanitized ? '1' : '3'],
     env: {'FLOTILLA_PROGRAM': flotilla_program.full_path(),
           'FLOTILLA_RECOVERY_PAGE': meson.project_source_root() / 'docs/recovery.md'},
     depends: flotilla_program, suite: 'process', timeout: 120,
     priority: 1)
# Mounts small file systems that only this test sees.
test('space',
     executable('test_space', 'space_test.cpp', cpp_args: doctest_args,
                dependencies: [db_dep, doctest_dep], include_directories: include_directories('..')),
     suite: 'process', timeout: 120, priority: 1)
simulated_member = [simulator, sim_member_lib.extract_all_objects(recursive: false)]
test('durability',
     executable('test_durability', 'announcer_test.cpp', 'apply_interval_test.cpp', 'durability_test.cpp', 'installation_test.cpp',
                'late_threads_test.cpp', 'links_test.cpp', 'log_time_test.cpp', 'protocol_test.cpp', 'removal_test.cpp', 'secret_test.cpp', 'timers_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('formation',
     executable('test_formation', 'formation_test.cpp', 'rolled_back_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('agreement',
     executable('test_agreement', 'agreement_test.cpp', 'replay_test.cpp', 'versions_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit')
recovery_tests = executable('test_recovery', 'history_test.cpp', 'inherited_files_test.cpp', 'recovery_test.cpp',
  'survivors_test.cpp',
  objects: memory_files, dependencies: [db_dep, files_testing_dep, test_dep], include_directories: include_directories('.'))
test('recovery', recovery_tests, args: '--test-suite=member.recovery', suite: ['unit', 'threads'], timeout: 120)
test('power_loss', recovery_tests, args: '--test-suite=member.power_loss', suite: 'unit', timeout: 120, priority: 1)
test('feed',
     executable('test_feed', 'asio_test.cpp', 'feed_test.cpp', 'typed_calls_test.cpp', objects: simulator,
                dependencies: [standard_dep, flotilla_testing_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'])
test('skip', executable('test_skip', 'skip_test.cpp', dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'], timeout: 120)
