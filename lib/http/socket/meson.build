http_sources += files('live_messages.cpp', 'live_request.cpp', 'live_session.cpp', 'patches.cpp', 'shared_results.cpp',
  'socket_calls.cpp', 'web_socket.cpp')
