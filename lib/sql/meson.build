sqlite_dep = dependency('sqlite3', version: '>=3.40', required: get_option('sqlite'), include_type: 'system')
engine_sources = files('budget.cpp', 'catalogue.cpp', 'column.cpp', 'condition.cpp', 'confinement.cpp', 'decimal_sum.cpp',
  'engine.cpp', 'hashed_pairs.cpp', 'key_part.cpp', 'notation.cpp', 'operand.cpp', 'plan.cpp', 'record.cpp', 'relation.cpp', 'results.cpp',
  'review.cpp', 'scan.cpp', 'select.cpp', 'statistics.cpp', 'tokens.cpp', 'virtual_table.cpp')
sql_sources = files('statement.cpp') + (sqlite_dep.found() ? engine_sources : files('no_sqlite.cpp'))
sql_lib = static_library('sql', sql_sources, override_options: large_units[sql_sources.length()],
  include_directories: lib_include, dependencies: [encoding_dep, sqlite_dep])
