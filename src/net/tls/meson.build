net_sources += files('secrets.cpp', 'secure_transport.cpp', 'tls_connection.cpp')
