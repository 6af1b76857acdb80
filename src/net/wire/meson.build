net_sources += files('address.cpp', 'frame.cpp', 'hello.cpp', 'known_hosts.cpp')
