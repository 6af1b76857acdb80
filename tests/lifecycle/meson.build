# The life of an application, compared with a model of what its data means. main.cpp has the rules.
lifecycle_sources = files('main.cpp', 'releases.cpp', 'story.cpp', 'table_part.cpp', 'world.cpp')
foreach feature : ['alternatives', 'background', 'branches', 'clients', 'crashes', 'damage', 'dependents', 'enumerators', 'exports', 'failed_timers', 'fields', 'history',
    'indexes', 'layouts', 'live_queries', 'moves', 'nested_types', 'numbers', 'paging', 'parameters', 'rules', 'sequences',
    'sorted_runs', 'tables', 'tokens', 'field_edits', 'warehouse', 'table_files', 'transactions']
  lifecycle_sources += files('features' / feature + '.cpp')
endforeach
lifecycle_sources += sqlite_dep.found() ? files('features/sql.cpp') : []
lifecycle = executable('lifecycle', lifecycle_sources, objects: simulator, cpp_args: doctest_args,
  override_options: small_units[lifecycle_sources.length()], dependencies: testing_dep, link_with: [rows_lib, sql_lib, table_file_lib],
  include_directories: [include_directories('..'), lib_include])
test('lifecycle', lifecycle, args: sanitized ? ['--seeds', '10'] : [], suite: 'sim', timeout: 300, priority: 1)
