db_tests = executable('test_db', 'asio_test.cpp', 'db_test.cpp', 'prefetch_test.cpp', 'speed_test.cpp', 'thread_executor_test.cpp', 'typed_calls_test.cpp',
  objects: simulator, dependencies: [testing_dep, test_dep])
test('db', db_tests, args: '--source-file-exclude=*/speed_test.cpp', suite: ['unit', 'threads'], timeout: 300, priority: 1)
test('speed', db_tests, args: '--source-file=*/speed_test.cpp', suite: ['unit', 'threads'], timeout: 120)
test('misuse', executable('test_misuse', 'misuse_test.cpp', 'temporaries_test.cpp', dependencies: [db_dep, test_dep]),
  suite: ['unit', 'threads', 'asan'], timeout: 120)
# Uses up the file descriptors and threads of its own process.
test('shortage', executable('test_shortage', 'shortage_test.cpp', link_args: '-Wl,--wrap=epoll_ctl', dependencies: [db_dep, test_dep]),
  suite: 'process', timeout: 120)
test('waiting_calls', executable('test_waiting_calls', 'call_metrics_test.cpp', 'waiting_calls_test.cpp',
  cpp_args: coroutine_args, dependencies: [db_dep, test_dep]), suite: ['unit', 'threads'], timeout: 180)
test('verifying', executable('test_verifying', 'verifying_test.cpp', dependencies: [db_dep, test_dep]),
  suite: ['unit', 'threads'], timeout: 300)
