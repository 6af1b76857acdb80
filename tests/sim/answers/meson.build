answers_sim = executable('answers_sim', 'checker.cpp', 'main.cpp', 'program.cpp', 'world.cpp', 'world_clients.cpp',
  'world_faults.cpp', link_args: '-Wl,--build-id=0x01', dependencies: testing_dep,
  include_directories: include_directories('../..'))
test('answers_sim', answers_sim, args: ['--seeds', '40'], suite: ['sim', 'pure'], timeout: 300)
# In this seed, a leader that abstains must send a snapshot to a voter that is far behind.
test('answers_sim_behind', answers_sim, args: ['--from', '7216', '--seeds', '1'], suite: ['sim', 'pure'], timeout: 120)
# Answers that members take back on purpose must be found.
test('answers_sim_weakened', answers_sim, args: '--weakened', suite: ['sim', 'pure'], timeout: 300)
