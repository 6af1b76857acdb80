# Runs members and verbs as processes, which mostly wait for each other.
cli_tests = executable('test_cli', 'bad_day_test.cpp', 'verbs_test.cpp', dependencies: [catalog_dep, test_dep],
  include_directories: include_directories('..'))
test('cli', beside, args: [cli_tests, sanitized ? '1' : '3'], env: {'FLOTILLA_PROGRAM': flotilla_program.full_path()},
     depends: flotilla_program, suite: 'process', timeout: 120, priority: 1)
test('cli_text', executable('test_cli_text', 'quorum_test.cpp', 'text_test.cpp', link_with: [cli_lib, standard_lib],
  include_directories: lib_include, dependencies: [db_dep, test_dep]), suite: 'unit')
test('cli_repairs', find_program('repairs_test.py'), args: flotilla_program, suite: 'process', timeout: 120, priority: 2)
test('cli_rescue', find_program('rescue_test.py'), args: flotilla_program, suite: 'process', timeout: 120, priority: 2)
test('cli_cluster', find_program('cluster_test.py'), args: flotilla_program, suite: 'process', timeout: 120, priority: 2)
test('cli_stopping', find_program('stopping_test.py'), args: flotilla_program, env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: ['system', 'release'], timeout: 300)
test('cli_usage', find_program('usage_test.py'), args: flotilla_program, suite: 'process', timeout: 120)
# Sanitizers need more address space than these tests allow.
other_lmdb = shared_module('other_lmdb', 'other_lmdb.cpp', build_by_default: false,
  dependencies: lmdb_dep.partial_dependency(compile_args: true, includes: true))
test('cli_lmdb', find_program('lmdb_test.py'), args: flotilla_program, depends: other_lmdb,
  env: {'OTHER_LMDB': other_lmdb.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}, suite: sanitized ? 'system' : 'process', timeout: 120)
fatal_commands = executable('fatal_commands', 'fatal_commands.cpp', link_with: cli_lib, include_directories: lib_include,
  dependencies: db_dep)
own_services = executable('own_services', 'own_services.cpp', link_with: cli_lib, include_directories: lib_include, dependencies: db_dep)
test('cli_services', find_program('services_test.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'process', timeout: 120,
  args: own_services)
test('cli_access', find_program('access_test.py'), args: [flotilla_program, own_services], suite: 'process', timeout: 180,
  env: {'PYTHONDONTWRITEBYTECODE': '1', 'TEST_APT': 'iproute2 openssl procps util-linux'})
test('cli_skip', find_program('skip_test.py'), args: fatal_commands, suite: 'process', timeout: 180, priority: 2)
test('cli_decisions', find_program('decisions_test.py'), args: fatal_commands, env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'process', timeout: 180, priority: 2)
test('limits_backlog', find_program('backlog_test.py'), args: fatal_commands, env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: ['limits', 'extended'], timeout: 600, is_parallel: false, verbose: true)
test('cli_waiting', find_program('waiting_test.py'), args: fatal_commands, suite: 'process', timeout: 180, priority: 2)
declared_tables = executable('declared_tables', 'declared_tables.cpp', link_with: cli_lib, include_directories: lib_include,
  dependencies: db_dep)
test('cli_host', find_program('host_test.py'), args: flotilla_program, depends: declared_tables,
  env: {'DECLARED_TABLES': declared_tables.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
    'TEST_APT': 'iproute2 nftables util-linux'}, suite: 'process', timeout: 180)
test('cli_typed_rows', find_program('typed_rows_test.py'), args: [flotilla_program, declared_tables],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'process', timeout: 180)
test('cli_callers', find_program('callers_test.py'), args: [flotilla_program, declared_tables],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'process', timeout: 180)
foreach name, programs : {'admin': declared_tables, 'row_files': declared_tables, 'transfers': declared_tables,
    'values': declared_tables, 'rules': declared_tables, 'after_restore': [], 'settings': [], 'table_file': []}
  test('cli_' + name, find_program(name + '_test.py'), args: [flotilla_program, programs],
    env: {'PYTHONDONTWRITEBYTECODE': '1', 'SANITIZED': sanitized ? '1' : ''}, suite: 'process', timeout: 180)
endforeach
test('cli_protocols', find_program('protocols_test.py'), args: flotilla_program, suite: 'process', timeout: 180,
  env: {'PYTHONDONTWRITEBYTECODE': '1', 'SANITIZED': sanitized ? '1' : '', 'TEST_APT': 'netcat-openbsd redis-tools'})
test('data_tools', find_program('data_tools_test.py'), args: [flotilla_program, declared_tables],
  env: {'PYTHONDONTWRITEBYTECODE': '1',
    'TEST_APT': 'jq postgresql python3-pandas sqlite3'}, suite: ['system', 'release'], timeout: 300)
test('typescript', find_program('../typescript/client_test.py'), args: [flotilla_program, declared_tables],
  env: {'PYTHONDONTWRITEBYTECODE': '1',
    'TEST_NPM': 'tests/javascript tests/typescript'}, suite: ['system', 'release'], timeout: 180)
test('cli_outside', find_program('outside_test.sh'), args: flotilla_program, suite: 'process', timeout: 180, priority: 2,
  env: {'TEST_APT': 'iproute2 nftables util-linux'})
