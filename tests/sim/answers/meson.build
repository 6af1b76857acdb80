answers_sim = executable('answers_sim', 'checker.cpp', 'main.cpp', 'program.cpp', 'world.cpp', 'world_clients.cpp',
  'world_faults.cpp', 'world_stalls.cpp', link_args: '-Wl,--build-id=0x01', dependencies: testing_dep,
  include_directories: include_directories('../..'))
test('answers_sim', answers_sim, args: ['--seeds', '40'], suite: ['sim', 'pure'], timeout: 300)
