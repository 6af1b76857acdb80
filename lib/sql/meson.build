sqlite_dep = dependency('sqlite3', version: '>=3.40', required: get_option('sqlite'), include_type: 'system')
sql_engine_sources = files('results.cpp', 'select.cpp')
foreach folder : ['values', 'scans', 'typing', 'sqlite']
  subdir(folder)
endforeach
sql_sources = files('statement.cpp') + (sqlite_dep.found() ? sql_engine_sources : files('no_sqlite.cpp'))
sql_lib = static_library('sql', sql_sources, override_options: large_units[sql_sources.length()],
  include_directories: lib_include, dependencies: [encoding_dep, sqlite_dep])
