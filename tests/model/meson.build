# Tables with a stored schema: flotilla/model.hpp.
model_tests = {
  'model': ['tables_test.cpp', 'types_test.cpp', 'property_test.cpp', 'selections_test.cpp',
    sqlite_dep.found() ? 'rules_sqlite_test.cpp' : []],
  'schema': ['fit_test.cpp', 'lagging_leader_test.cpp', 'sorted_runs_test.cpp', 'steps_test.cpp', 'upgrade_test.cpp'],
  'schema_edits': ['changes_test.cpp', 'meaning_test.cpp', 'repair_test.cpp', 'rules_test.cpp'],
  'field_edits': ['auto_migrate_test.cpp', 'cascades_test.cpp', 'edits_test.cpp', 'empty_tables_test.cpp'],
  'schema_derived': ['derived_test.cpp', 'outliving_test.cpp'],
  'callers': ['callers_test.cpp', 'features_test.cpp'],
  'background': ['background_test.cpp', 'savepoints_test.cpp'],
}
foreach name, sources : model_tests
  test(name, executable('test_' + name, sources, dependencies: [flotilla_testing_dep, member_dep, test_dep, sqlite_dep]),
    suite: 'unit', timeout: 120)
endforeach
test('old_clients', executable('test_old_clients', 'old_clients_test.cpp', dependencies: [servers_dep, test_dep]),
  suite: ['unit', 'threads', 'asan'], timeout: 120)
test('holders', executable('test_holders', 'holders_test.cpp', dependencies: [servers_dep, test_dep]),
  suite: ['unit', 'threads', 'asan'], timeout: 120)
sql_tests = files('../lib/sql/columns_test.cpp', '../lib/sql/differential_test.cpp', '../lib/sql/safety_test.cpp')
model_calls = executable('test_model_calls', 'calls_test.cpp', 'queries_test.cpp', 'shared_runs_test.cpp', 'tokens_test.cpp',
  'sign_ins_test.cpp', sqlite_dep.found() ? sql_tests : [], override_options: small_units[8],
  dependencies: [servers_dep, test_dep, sqlite_dep])
test('model_calls', model_calls, args: '-tce=sql: *', suite: ['unit', 'threads', 'asan'], timeout: 120)
if sqlite_dep.found()
  test('sql', model_calls, args: '-tc=sql: *', suite: ['unit', 'threads'], timeout: 240)
  test('flipped_bits', executable('test_flipped_bits', '../lib/sql/flipped_bits_test.cpp', dependencies: [servers_dep, test_dep]),
    suite: 'unit', timeout: 240)
  test('sql_beside_sqlite', model_calls, args: '-tc=sql: memory*', env: {'USES_SQLITE_FIRST': '1'}, suite: 'unit', timeout: 120)
endif
# The arguments are the seed and the number of schemas. Each schema takes several seconds to compile.
twins = custom_target('twins', output: 'twins.cpp', capture: true, command: [find_program('table_file_twins.py'), '1', '3'])
test('table_file', executable('test_table_file', 'table_file_test.cpp', 'table_file_twins_test.cpp', twins,
  dependencies: [servers_dep, test_dep]), suite: ['unit', 'asan'], timeout: 120)
