net_sources += files('asio_loop.cpp', 'dial_function.cpp', 'lookup.cpp', 'peer_lookup.cpp', 'socket.cpp', 'tcp_connection.cpp',
  'tcp_dialer.cpp', 'tcp_listener.cpp')
