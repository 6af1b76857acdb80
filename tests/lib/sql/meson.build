# The C++ tests of this folder are part of a program in tests/model.
sql_ledger = executable('sql_ledger', 'ledger.cpp', link_with: cli_lib, include_directories: lib_include, dependencies: db_dep)
foreach name : ['negation', 'results', 'types']
  test('sql_' + name, find_program(name + '_test.py'), args: sql_ledger, env: {'PYTHONDONTWRITEBYTECODE': '1'},
    suite: 'process', timeout: 180)
endforeach
test('sql_postgres', find_program('postgres_test.py'), args: sql_ledger,
  env: {'PYTHONDONTWRITEBYTECODE': '1',
    'TEST_APT': 'postgresql python3-psycopg'}, suite: ['system', 'release'], timeout: 300)
