redis_server_sources += files('blocked.cpp', 'calls.cpp', 'client_commands.cpp', 'config.cpp', 'connection.cpp',
  'connection_commands.cpp', 'listing.cpp', 'member_commands.cpp', 'other_commands.cpp', 'reading.cpp', 'runner.cpp',
  'serve.cpp', 'server.cpp', 'session.cpp', 'shared_calls.cpp', 'sign_in.cpp', 'subscriber.cpp', 'tracker.cpp',
  'member_settings.cpp', 'peers.cpp', 'sentinel.cpp', 'transaction.cpp', 'user_commands.cpp')
