net_sources = files('address.cpp', 'asio_loop.cpp', 'channel.cpp', 'client_memory.cpp', 'dial_function.cpp',
  'frame.cpp', 'hello.cpp', 'link.cpp', 'lookup.cpp', 'mux.cpp', 'port.cpp', 'secrets.cpp', 'secure_transport.cpp',
  'service_threads.cpp', 'socket.cpp', 'stream.cpp', 'stream_gate.cpp', 'stream_impl.cpp', 'stream_limits.cpp',
  'stream_listener.cpp', 'stream_mux.cpp', 'tcp_connection.cpp', 'tcp_dialer.cpp', 'tcp_listener.cpp',
  'tls_connection.cpp')
net_lib = static_library('net', net_sources, override_options: large_units[net_sources.length()],
  dependencies: [common_dep, boost_dep, openssl_dep, raft_dep])
net_dep = declare_dependency(link_with: net_lib, dependencies: [base_dep, raft_dep])
flotilla_parts += [net_lib]
