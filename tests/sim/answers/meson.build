answers_sim = executable('answers_sim', 'checker.cpp', 'main.cpp', 'program.cpp', 'world.cpp', 'world_clients.cpp',
  'world_faults.cpp', link_args: '-Wl,--build-id=0x01', dependencies: testing_dep,
  include_directories: include_directories('../..'))
test('answers_sim', answers_sim, args: ['--seeds', '40'], suite: ['sim', 'pure'], timeout: 300)
# In this seed, an operator skips an entry before the one that a member already holds back.
test('answers_sim_two_holds', answers_sim, args: ['--from', '900351', '--seeds', '1'], suite: ['sim', 'pure'], timeout: 120)
