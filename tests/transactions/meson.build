# Optimistic transactions. tests/python/remote and tests/typescript have those of the clients.
transaction_tests = executable('test_transactions', 'history_test.cpp', 'requests_test.cpp', 'transact_test.cpp',
  cpp_args: sqlite_dep.found() ? '-DWITH_SQL' : [], dependencies: [servers_dep, test_dep])
test('transactions', transaction_tests, suite: 'unit', timeout: 240)
