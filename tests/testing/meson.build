# One case has a limit of real time. A sanitizer uses up half of it, so nothing else may run beside it then.
# The linker keeps the copies of inline functions from this source, so they are optimised then, too.
test('testing', executable('test_testing', 'testing_test.cpp', dependencies: [standard_dep, flotilla_testing_dep, test_dep],
    cpp_args: sanitized ? '-O1' : []),
  suite: sanitized ? 'alone' : 'unit', timeout: 120, is_parallel: not sanitized)
