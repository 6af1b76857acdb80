redis_server_sources += files('admission.cpp', 'blocked.cpp', 'client_commands.cpp', 'config.cpp',
  'connection_commands.cpp', 'member_commands.cpp', 'other_commands.cpp', 'server.cpp', 'session.cpp',
  'shared_calls.cpp', 'subscriber.cpp', 'transaction.cpp', 'user_commands.cpp')
