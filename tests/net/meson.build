net_tests = executable('test_net', 'address_test.cpp', 'asio_loop_test.cpp', 'channel_test.cpp', 'frame_test.cpp', 'link_test.cpp', 'lookup_test.cpp', 'mux_test.cpp', 'port_test.cpp',
  'credentials_test.cpp', 'redial_test.cpp', 'stream_descriptors_test.cpp', 'stream_test.cpp', 'tls_test.cpp',
  link_args: ['-Wl,--wrap=getaddrinfo', '-Wl,--wrap=SSL_write'],  # lookup_test.cpp, credentials_test.cpp
  override_options: as_one, dependencies: [net_dep, test_dep])
test('net', net_tests, suite: ['unit', 'threads'], timeout: 120)
