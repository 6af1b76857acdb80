# The HTTP server and its status page, from outside: `flotilla serve --http` as processes of their own.
program = {'FLOTILLA_PROGRAM': flotilla_program.full_path()}
examples = meson.project_source_root() / 'examples/http'
test('five_members', find_program(examples / 'five_members.sh'), args: flotilla_program, suite: 'system', timeout: 60)
test('stress', find_program(examples / 'stress.py'), args: [flotilla_program, '1000'], suite: ['system', 'release'], timeout: 60)
test('scarce_memory', find_program('scarce_memory.py'), args: flotilla_program, suite: 'system', timeout: 60)
test('client_limits', find_program('limits.py'), args: flotilla_program, suite: ['system', 'release'], timeout: 180, priority: 1)
test('monitoring', find_program('monitoring.py'), args: [flotilla_program, meson.project_source_root()], suite: ['system', 'release'],
  env: {'TEST_APT': 'prometheus'})
test('alerts', find_program('alerts_test.py'), args: flotilla_program, suite: ['system', 'release'], timeout: 300,
  env: {'PYTHONDONTWRITEBYTECODE': '1', 'TEST_APT': 'prometheus'})
test('watchers', executable('test_watchers', 'watchers_test.cpp', dependencies: [catalog_dep, boost_dep, json_dep, test_dep],
  include_directories: include_directories('..')), env: program, depends: flotilla_program, suite: ['system', 'release'], timeout: 60)
# In a browser. Nothing else runs beside it, because the page must notice silence within seconds.
test('page', find_program('../page/run.sh'),
  env: program + {'DECLARED_TABLES': declared_tables.full_path(), 'AUCTION': ladder['auction'].full_path(),
    'TEST_APT': 'chromium strace', 'TEST_NPM': 'tests/page tests/javascript tests/react'},
  depends: [flotilla_program, declared_tables, ladder['auction']], suite: ['system', 'release'], timeout: 900, is_parallel: false, priority: -1)
test('typescript_client', find_program('../typescript/run.sh'), args: 'remote_test.mjs', env: program + {'AUCTION': ladder['auction'].full_path(),
    'TEST_NPM': 'tests/typescript'},
  depends: [flotilla_program, ladder['auction']], suite: ['system', 'release'], timeout: 300)
test('typescript_order', find_program('../typescript/run.sh'), args: 'order_test.mjs', env: program + {'AUCTION': ladder['auction'].full_path(),
    'TEST_NPM': 'tests/typescript'},
  depends: [flotilla_program, ladder['auction']], suite: ['system', 'release'], timeout: 300)
test('typescript_transactions', find_program('../typescript/run.sh'), args: 'transactions_test.mjs',
  env: program + {'DECLARED_TABLES': declared_tables.full_path(), 'TEST_NPM': 'tests/typescript'},
  depends: [flotilla_program, declared_tables], suite: ['system', 'release'], timeout: 300)
test('typescript_leases', find_program('../typescript/run.sh'), args: 'leases_test.mjs',
  env: program + {'DECLARED_TABLES': declared_tables.full_path(), 'TEST_NPM': 'tests/typescript'},
  depends: [flotilla_program, declared_tables], suite: ['system', 'release'], timeout: 300)
test('proxy', find_program('../typescript/run.sh'), args: 'proxy_test.mjs', env: program + {'AUCTION': ladder['auction'].full_path(),
    'TEST_APT': 'nginx', 'TEST_NPM': 'tests/typescript'},
  depends: [flotilla_program, ladder['auction']], suite: ['system', 'release'], timeout: 300)
