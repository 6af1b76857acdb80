net_sources += files('channel.cpp', 'link.cpp', 'loopback_watch.cpp', 'mux.cpp')
