test('examples', executable('test_examples', 'package_test.cpp', 'catalog_test.cpp', 'loader_test.cpp',
  dependencies: [catalog_dep, flotilla_testing_dep, state_dep, test_dep]), suite: 'unit')
# The histogram that ./dev bench uses for latencies.
test('histogram', executable('test_histogram', 'histogram_test.cpp', dependencies: test_dep,
  include_directories: include_directories('../bench')), suite: 'unit')
# The snippet at the top of each public header compiles and runs.
snippets = find_program('snippets.sh')
snippet_headers = []
foreach name : ['asio', 'backup', 'client', 'command', 'db', 'error', 'event', 'feed', 'json', 'metrics', 'model', 'options', 'replay', 'schema', 'status', 'stream', 'testing', 'txn', 'typed', 'types',
  'write']
  snippet_headers += files('../../include/flotilla' / name + '.hpp')
endforeach
snippet_source = custom_target('snippets', output: 'snippets.cpp', capture: true,
  command: [snippets, snippet_headers, files('../../include/flotilla/call_json.hpp', '../../lib/flotilla/health.hpp', '../../lib/flotilla/http.hpp', '../../lib/flotilla/redis.hpp', '../../lib/flotilla/standard.hpp', '../../lib/flotilla/survey.hpp')])
snippet_program = executable('snippets', snippet_source, dependencies: [standard_dep, flotilla_testing_dep, boost_dep],
  cpp_args: cpp.get_supported_arguments('-O0', '-Wno-shadow', '-Wno-shadow=local') + coroutine_args)
test('snippets', snippets, args: ['--run', snippet_program], suite: 'process')
test('asio', find_program('asio.py'), args: [ladder['chat'], ladder['web']], suite: 'system')
test('auction', find_program('auction_test.py'), args: ladder['auction'], suite: 'process', timeout: 240)
test('demo', catalog_demo, suite: ['process', 'main'], timeout: 120, is_parallel: false, priority: -1)
tpcc_test = executable('test_tpcc', 'tpcc_test.cpp', 'tpcc_upgrade_test.cpp', 'tpcc_process_test.cpp', cpp_args: '-O0',
  dependencies: [tpcc_dep, catalog_dep, flotilla_testing_dep, test_dep])
test('tpcc', tpcc_test, args: '-tse=tpcc.processes', suite: 'unit', timeout: 120)
test('tpcc_processes', tpcc_test, args: '-ts=tpcc.processes', env: {'TPCC_PROGRAM': tpcc_program.full_path()},
  depends: tpcc_program, suite: 'process', timeout: 120)
test('tpcc_lines', find_program('tpcc_lines.sh'), suite: 'style')
test('namespace', ladder['namespace_test'], suite: 'unit', timeout: 120)
test('conduit', find_program('conduit_test.py'), args: ladder['conduit'], suite: 'process', timeout: 240)
