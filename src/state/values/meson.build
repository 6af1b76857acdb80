state_sources += files('consumer_rows.cpp', 'effects.cpp', 'payload.cpp', 'rights.cpp', 'row_errors.cpp', 'shape.cpp',
  'programs.cpp', 'shown_types.cpp', 'skipped.cpp', 'stored_schema.cpp', 'token_rows.cpp', 'sign_in_rows.cpp')
