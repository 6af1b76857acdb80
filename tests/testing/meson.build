# The linker keeps the copies of inline functions from this source, so they are optimised with sanitizers, too.
test('testing', executable('test_testing', 'testing_test.cpp', dependencies: [standard_dep, flotilla_testing_dep, test_dep],
    cpp_args: sanitized ? '-O1' : []),
  suite: 'unit', timeout: 120, priority: 1)
test('surroundings', executable('test_surroundings', 'surroundings_test.cpp', dependencies: [flotilla_testing_dep, test_dep]),
  suite: ['unit', 'threads'])
test('mistakes', executable('test_mistakes', 'mistakes_test.cpp', dependencies: [flotilla_testing_dep, test_dep]), suite: 'unit')
test('rehearsal', executable('test_rehearsal', 'rehearsal_test.cpp', dependencies: [flotilla_testing_dep, test_dep]), suite: 'unit')
