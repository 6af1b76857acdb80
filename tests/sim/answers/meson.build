answers_sim = executable('answers_sim', 'checker.cpp', 'main.cpp', 'program.cpp', 'world.cpp', 'world_clients.cpp',
  'world_faults.cpp', dependencies: testing_dep, include_directories: include_directories('../..'))
test('answers_sim', answers_sim, args: ['--seeds', '40'], suite: ['sim', 'pure'], timeout: 300)
# Answers that members take back on purpose must be found.
test('answers_sim_weakened', answers_sim, args: '--weakened', suite: ['sim', 'pure'], timeout: 300)
