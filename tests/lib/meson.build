test('lib', executable('test_lib', 'health/health_test.cpp', 'health/health_disks_test.cpp', 'health/health_readiness_test.cpp',
  'health/health_answers_test.cpp',
  'standard/standard_test.cpp', 'standard/standard_db_test.cpp',
  dependencies: [flotilla_dep, state_dep, flotilla_testing_dep, test_dep]), suite: 'unit')
# Not in the suite `threads`: the thread sanitizer does not follow the fences with which Asio passes a coroutine on.
test('http', executable('test_http', 'http/http_test.cpp', 'http/http_api_test.cpp', 'http/http_queries_test.cpp',
  'http/http_rights_test.cpp', 'http/live_socket_test.cpp',
  'http/http_routes_test.cpp', dependencies: [flotilla_dep, boost_dep, json_dep, test_dep]),
  env: {'FLOTILLA_PROGRAM': flotilla_program.full_path()}, depends: flotilla_program, suite: 'unit', timeout: 120)
test('socket', executable('test_socket', 'http/socket_calls_test.cpp', 'http/patches_test.cpp', include_directories: lib_include,
  dependencies: [flotilla_dep, boost_dep, test_dep]), suite: 'unit', timeout: 120)
test('end_users', executable('test_end_users', 'http/end_user_errors_test.cpp', 'http/end_user_rights_test.cpp',
  'http/web_json_test.cpp', 'http/web_traffic_test.cpp', cpp_args: sqlite_dep.found() ? '-DWITH_SQL' : [],
  dependencies: [flotilla_dep, base_dep, test_dep]), suite: 'unit', timeout: 120)
test('long_reads', executable('test_long_reads', 'http/long_reads_test.cpp', dependencies: [flotilla_dep, db_dep, test_dep]),
  suite: 'unit', timeout: 120)
test('function_json', executable('test_function_json', 'http/function_json_test.cpp', http_api,
  dependencies: [servers_dep, json_dep, test_dep]), suite: ['unit', 'asan'])
test('confirmed_reads', executable('test_confirmed_reads', 'confirmed_reads_test.cpp', dependencies: [flotilla_dep, boost_dep, test_dep]),
  suite: 'unit', timeout: 120)
