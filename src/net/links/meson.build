net_sources += files('access_rule.cpp', 'channel.cpp', 'link.cpp', 'loopback_watch.cpp', 'mux.cpp')
