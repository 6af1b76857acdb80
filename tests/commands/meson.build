test('commands', executable('test_commands', 'command_test.cpp', dependencies: [commands_dep, test_dep]), suite: 'unit')
