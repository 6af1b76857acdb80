net_sources += files('channel.cpp', 'link.cpp', 'mux.cpp')
