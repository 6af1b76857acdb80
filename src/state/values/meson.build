state_sources += files('client_call.cpp', 'constraints.cpp', 'decision.cpp', 'effects.cpp', 'pacer.cpp', 'payload.cpp', 'row_errors.cpp',
  'shape.cpp', 'programs.cpp', 'shown_types.cpp', 'skipped.cpp', 'stored_schema.cpp')
