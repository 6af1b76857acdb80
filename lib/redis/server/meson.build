redis_server_sources += files('admission.cpp', 'blocking.cpp', 'client_commands.cpp', 'config.cpp',
  'connection_commands.cpp', 'member_commands.cpp', 'other_commands.cpp', 'server.cpp', 'session.cpp',
  'shared_calls.cpp', 'subscriptions.cpp', 'transactions.cpp', 'user_commands.cpp')
