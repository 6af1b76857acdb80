net_sources += files('address.cpp', 'frame.cpp', 'hello.cpp')
