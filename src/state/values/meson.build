state_sources += files('consumer_rows.cpp', 'effects.cpp', 'encoding.cpp', 'keys.cpp', 'payload.cpp', 'rights.cpp', 'row_errors.cpp', 'shape.cpp', 'skipped.cpp',
  'stored_schema.cpp', 'type_tree.cpp', 'typed_json.cpp')
