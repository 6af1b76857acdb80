net_sources += files('client_memory.cpp', 'port.cpp', 'service_threads.cpp', 'stream.cpp', 'stream_access.cpp', 'stream_gate.cpp',
  'stream_impl.cpp', 'stream_limits.cpp', 'stream_listener.cpp', 'stream_mux.cpp')
