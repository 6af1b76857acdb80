db_sources += files('client_backup.cpp', 'client_feed.cpp', 'client_relay.cpp', 'client_session.cpp')
