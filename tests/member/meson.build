member_tests = executable('test_member', 'apply/applier_test.cpp', 'apply/calls_test.cpp', 'leader/change_test.cpp', 'requests/changes_test.cpp',
  'storage/checkpoints_test.cpp', 'storage/compaction_test.cpp', 'storage/disk_forecast_test.cpp', 'leader/log_clock_test.cpp',
  'driver/log_writer_test.cpp', 'leader/membership_test.cpp', 'requests/proposals_test.cpp', 'requests/reads_test.cpp', 'report/recently_test.cpp', 'apply/slow_command_test.cpp',
  'cluster/runs_test.cpp', 'storage/fragmentation_test.cpp', 'storage/snapshot_test.cpp', 'report/status_board_test.cpp',
  override_options: 'unity_size=9',
  link_args: ['-Wl,--wrap=mdb_cursor_put', '-Wl,--wrap=mdb_txn_commit'],  # applier_test.cpp
  dependencies: [db_dep, files_testing_dep, test_dep], include_directories: include_directories('.'))
test('member', beside, args: [member_tests, sanitized ? '1' : '4'],
     suite: ['unit', 'threads'], timeout: 300, priority: 1)
# These tests mostly wait for elections, so they run beside the others.
members_tests = executable('test_members', 'leader/command_sets_test.cpp', 'storage/map_test.cpp', 'leader/members_test.cpp', 'requests/requests_test.cpp',
  dependencies: [db_dep, test_dep], include_directories: include_directories('.'))
test('members', beside, args: [members_tests, sanitized ? '2' : '6'],
     suite: ['unit', 'threads', 'main'], timeout: 300, priority: 2)
# Also runs the program `flotilla`.
flipped_bit_tests = executable('test_flipped_bit', 'faults/flipped_bit_test.cpp', link_with: standard_lib,
  dependencies: [db_dep, test_dep], include_directories: lib_include)
test('flipped_bit', beside, args: [flipped_bit_tests, sanitized ? '1' : '2'],
     env: {'FLOTILLA_PROGRAM': flotilla_program.full_path()}, depends: flotilla_program, suite: 'process', timeout: 120, priority: 1)
# Mounts small file systems that only this test sees.
test('space',
     executable('test_space', 'storage/space_test.cpp', cpp_args: doctest_args,
                dependencies: [db_dep, doctest_dep], include_directories: include_directories('..')),
     suite: 'process', timeout: 120, priority: 1)
test('durability',
     executable('test_durability', 'report/announcer_test.cpp', 'apply/apply_interval_test.cpp', 'driver/durability_test.cpp', 'storage/installation_test.cpp',
                'storage/late_threads_test.cpp', 'leader/log_time_test.cpp', 'cluster/removal_test.cpp', 'leader/timers_test.cpp',
                override_options: 'unity_size=9',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('formation',
     executable('test_formation', 'cluster/formation_test.cpp', 'cluster/rolled_back_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
test('networks',
     executable('test_networks', 'cluster/split_test.cpp', 'leader/placement_test.cpp', 'report/readiness_test.cpp',
                objects: simulated_member, dependencies: [sim_member_dep, test_dep], include_directories: include_directories('..')),
     suite: 'unit', timeout: 120, priority: 1)
agreement_tests = executable('test_agreement', 'faults/agreement_test.cpp', 'faults/answers_test.cpp', 'faults/stalls_test.cpp',
  'leader/time_ahead_test.cpp', 'leader/versions_test.cpp',
  objects: simulated_member, dependencies: [sim_member_dep, test_dep])
test('agreement', agreement_tests, args: '--source-file-exclude=*/time_ahead_test.cpp', suite: 'unit', timeout: 60)
test('time_ahead', agreement_tests, args: '--source-file=*/time_ahead_test.cpp', suite: 'unit', timeout: 120, priority: 1)
test('feed',
     executable('test_feed', 'feed/feed_test.cpp', objects: simulator,
                dependencies: [standard_dep, flotilla_testing_dep, test_dep], include_directories: include_directories('.')),
     suite: ['unit', 'threads'])
