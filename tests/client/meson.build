test('client', executable('test_client', 'client_test.cpp', 'link_test.cpp', 'misuse_test.cpp', 'record_test.cpp', 'session_test.cpp', 'resume_test.cpp',
  'jobs_test.cpp', 'opening_test.cpp', 'relay_test.cpp',
  dependencies: [db_dep, test_dep],
  include_directories: include_directories('../member')), suite: ['unit', 'threads', 'main', 'asan'], timeout: 120, priority: 2)
test('pipeline', executable('test_pipeline', 'pipeline_test.cpp', dependencies: [db_dep, test_dep]), suite: ['unit', 'threads'],
  timeout: 180)
test('network', executable('test_network', 'network_test.cpp', override_options: 'unity=off',
  link_args: ['-Wl,--wrap=getaddrinfo', '-Wl,--wrap=freeaddrinfo', '-Wl,--wrap=connect'],  # name_server.hpp
  link_with: standard_lib, dependencies: [db_dep, test_dep],
  include_directories: [lib_include, include_directories('../bench')]), suite: ['process', 'threads'],
  timeout: 240, priority: 2)
