member_tests = executable('test_member', 'apply/applier_test.cpp', 'apply/calls_test.cpp', 'leader/change_test.cpp', 'requests/changes_test.cpp',
  'storage/checkpoints_test.cpp', 'storage/compaction_test.cpp', '../db/db_test.cpp', 'storage/disk_forecast_test.cpp', '../datadir/identity_test.cpp', 'leader/log_clock_test.cpp',
  'driver/log_writer_test.cpp', 'leader/membership_test.cpp', 'requests/proposals_test.cpp', 'requests/reads_test.cpp', 'report/recently_test.cpp', 'apply/slow_command_test.cpp',
  'cluster/runs_test.cpp', 'storage/snapshot_test.cpp', '../datadir/start_test.cpp', 'report/status_board_test.cpp',
  '../datadir/sync_order_test.cpp', '../db/thread_executor_test.cpp', '../services/transfer_test.cpp',
  link_args: ['-Wl,--wrap=mdb_cursor_put', '-Wl,--wrap=mdb_txn_commit',  # applier_test.cpp
  '-Wl,--wrap=fsync', '-Wl,--wrap=fdatasync'],  # sync_order_test.cpp
  dependencies: [db_dep, files_testing_dep, test_dep], include_directories: include_directories('.'))
test('member', beside, args: [member_tests, sanitized ? '1' : '4'],
     suite: ['unit', 'threads'], timeout: 300, priority: 1)
# These tests mostly wait for elections, so they run beside the others.
members_tests = executable('test_members', 'leader/command_sets_test.cpp', 'storage/map_test.cpp', 'leader/members_test.cpp', 'requests/requests_test.cpp',
  dependencies: [db_dep, test_dep], include_directories: include_directories('.'))
test('members', beside, args: [members_tests, sanitized ? '2' : '6'],
     suite: ['unit', 'threads'], timeout: 300, priority: 2)
# Uses up the file descriptors and threads of its own process.
test('shortage',
     executable('test_shortage', '../db/shortage_test.cpp', link_args: '-Wl,--wrap=epoll_ctl',
                dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: 'process', timeout: 120)
test('misuse',
     executable('test_misuse', '../db/misuse_test.cpp', '../db/temporaries_test.cpp',
                dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'], timeout: 120)
# Also runs the program `flotilla`, python3 and LMDB's tools.
doctor_tests = executable('test_doctor', '../repair/doctor_test.cpp', 'faults/flipped_bit_test.cpp', '../repair/program_test.cpp',
  '../repair/recovery_page_test.cpp', '../repair/verdict_test.cpp', link_with: [cli_lib, standard_lib],
  dependencies: [db_dep, test_dep], include_directories: [include_directories('.'), lib_include])
test('doctor', beside, args: [doctor_tests, sanitized ? '1' : '3'],
     env: {'FLOTILLA_PROGRAM': flotilla_program.full_path(),
           'FLOTILLA_RECOVERY_PAGE': meson.project_source_root() / 'docs/recovery.md'},
     depends: flotilla_program, suite: 'process', timeout: 120,
     priority: 1)
# Mounts small file systems that only this test sees.
test('space',
     executable('test_space', 'storage/space_test.cpp', cpp_args: doctest_args,
                dependencies: [db_dep, doctest_dep], include_directories: include_directories('..')),
     suite: 'process', timeout: 120, priority: 1)
simulated_member = [simulator, sim_member_lib.extract_all_objects(recursive: false)]
test('durability',
     executable('test_durability', 'report/announcer_test.cpp', 'apply/apply_interval_test.cpp', 'driver/durability_test.cpp', 'storage/installation_test.cpp',
                'storage/late_threads_test.cpp', '../services/links_test.cpp', 'leader/log_time_test.cpp', '../services/protocol_test.cpp', 'cluster/removal_test.cpp', '../services/secret_test.cpp', 'leader/timers_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('time_ahead',
     executable('test_time_ahead', 'leader/time_ahead_test.cpp', dependencies: [sim_member_dep, test_dep],
                objects: simulator, include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('formation',
     executable('test_formation', 'cluster/formation_test.cpp', 'cluster/rolled_back_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('networks',
     executable('test_networks', 'cluster/split_test.cpp', 'leader/placement_test.cpp', 'report/readiness_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('agreement',
     executable('test_agreement', 'faults/agreement_test.cpp', '../datadir/replay_test.cpp', 'leader/versions_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit')
recovery_tests = executable('test_recovery', '../repair/history_test.cpp', '../datadir/inherited_files_test.cpp', '../repair/recovery_test.cpp',
  '../repair/survivors_test.cpp',
  objects: memory_files, dependencies: [db_dep, files_testing_dep, test_dep], include_directories: include_directories('.'))
test('recovery', recovery_tests, args: '--test-suite=member.recovery', suite: ['unit', 'threads'], timeout: 120)
test('power_loss', recovery_tests, args: '--test-suite=member.power_loss', suite: 'unit', timeout: 120, priority: 1)
test('feed',
     executable('test_feed', '../db/asio_test.cpp', 'feed/feed_test.cpp', '../db/typed_calls_test.cpp', objects: simulator,
                dependencies: [standard_dep, flotilla_testing_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'])
test('skip', executable('test_skip', '../datadir/skip_test.cpp', dependencies: [db_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'], timeout: 120)
test('speed', executable('test_speed', '../db/speed_test.cpp', dependencies: [db_dep, test_dep]), suite: ['unit', 'threads'], timeout: 120)
