http_sources += files('live_request.cpp', 'live_session.cpp', 'web_socket.cpp')
