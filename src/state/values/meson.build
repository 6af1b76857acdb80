state_sources += files('encoding.cpp', 'keys.cpp', 'payload.cpp', 'shape.cpp', 'skipped.cpp')
