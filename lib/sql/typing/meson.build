sql_engine_sources += files('syntax.cpp', 'tokens.cpp', 'type.cpp', 'typing.cpp', 'typing_calls.cpp',
  'typing_comparisons.cpp', 'typing_conversions.cpp', 'typing_expressions.cpp', 'typing_shortcuts.cpp')
