# The clients must work without the library, and must ignore the proxy.
remote_environment = {'PYTHONPATH': meson.project_source_root() / 'lib/python', 'FLOTILLA_LIBRARY': '/nonexistent',
  'http_proxy': 'http://127.0.0.1:1', 'https_proxy': 'http://127.0.0.1:1', 'PYTHONDONTWRITEBYTECODE': '1'}
foreach name : ['calls', 'failover', 'pipeline'] + (sqlite_dep.found() ? ['sql'] : [])
  test('python_' + name, find_program(name + '_test.py'), args: [ladder['auction'], declared_tables],
    env: remote_environment, suite: 'process', timeout: 180)
endforeach
if sqlite_dep.found()
  test('python_transactions', find_program('transactions_test.py'), args: [flotilla_program, declared_tables],
    env: remote_environment, suite: 'process', timeout: 300)
endif
test('commit_order', find_program('commit_order_test.py'), args: [flotilla_program, '-'], env: remote_environment,
  suite: 'process', timeout: 180)
