# One simulated member, which tests/member uses too.
sim_member_lib = static_library('sim_member', 'disk_log.cpp', 'feed_copy.cpp', 'history.cpp', 'member.cpp', 'oracle.cpp',
  dependencies: testing_dep, include_directories: include_directories('../..'))
sim_member_dep = declare_dependency(link_with: sim_member_lib, dependencies: testing_dep)
member_sim = executable('member_sim', 'generations.cpp', 'ledger.cpp', 'main.cpp', 'plan.cpp', 'report.cpp', 'rollout.cpp',
  'shrink.cpp', 'wiretap.cpp', 'world.cpp', 'world_faults.cpp', 'world_members.cpp', 'world_steps.cpp', 'world_journals.cpp',
  link_args: '-Wl,--build-id=0x01', dependencies: [sim_member_dep, repair_dep], include_directories: include_directories('../..'))
usual_seeds = get_option('optimization') == '2' ? '50' : '20'
test('member_sim', member_sim, args: ['--seeds', sanitized ? '10' : usual_seeds], suite: ['sim', 'pure'], timeout: 300, priority: 1)
test('sim_parts', executable('test_sim_parts', 'history.cpp', 'history_test.cpp', 'plan.cpp', 'shrink.cpp', 'shrink_test.cpp',
  dependencies: [common_dep, base_dep, test_dep], include_directories: include_directories('../..')), suite: 'unit')
