standard_sources += files('access.cpp')
