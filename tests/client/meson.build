test('client', executable('test_client', 'client_test.cpp', 'link_test.cpp', 'misuse_test.cpp', 'record_test.cpp', 'session_test.cpp', 'resume_test.cpp',
  'jobs_test.cpp', 'opening_test.cpp', 'relay_test.cpp',
  dependencies: [db_dep, test_dep],
  include_directories: include_directories('../member')), suite: ['unit', 'threads'], timeout: 120, priority: 2)
