sqlite_dep = dependency('sqlite3', version: '>=3.40', required: get_option('sqlite'), include_type: 'system')
engine_sources = files('budget.cpp', 'catalogue.cpp', 'column.cpp', 'condition.cpp', 'confinement.cpp', 'engine.cpp',
  'hashed_pairs.cpp', 'key_part.cpp', 'notation.cpp', 'plan.cpp', 'record.cpp', 'relation.cpp', 'results.cpp', 'scan.cpp',
  'select.cpp', 'sqlite_file.cpp', 'statistics.cpp', 'virtual_table.cpp',
  'exact_result.cpp', 'number.cpp', 'number_functions.cpp', 'syntax.cpp', 'text_functions.cpp', 'tokens.cpp', 'type.cpp', 'typing.cpp',
  'typing_calls.cpp', 'typing_comparisons.cpp', 'typing_expressions.cpp', 'typing_shortcuts.cpp')
sql_sources = files('statement.cpp') + (sqlite_dep.found() ? engine_sources : files('no_sqlite.cpp'))
sql_lib = static_library('sql', sql_sources, override_options: large_units[sql_sources.length()],
  include_directories: lib_include, dependencies: [encoding_dep, sqlite_dep])
