# Links, anchors, code excerpts and cited tests of all Markdown pages.
test('docs', find_program('pages.py'), suite: ['style', 'main'])
test('docs_self', find_program('pages_test.py'), suite: 'style')
# The tables of errors, metrics and options match the sources.
test('docs_reference', find_program('reference.py'), suite: 'style')
# The command-line reference matches the program's help.
test('docs_cli', find_program('cli_reference.py'), args: flotilla_program, suite: 'system')
# The code of the guides that is not part of an example.
test('docs_guide', executable('test_guide', 'background_guide_test.cpp', 'guide_test.cpp', 'queries_guide_test.cpp', 'tables_guide_test.cpp',
  dependencies: [flotilla_testing_dep, test_dep],
  include_directories: include_directories('../../examples/bank')), suite: 'system', timeout: 60)
# The terminal sessions on these pages, which also run the examples.
test('docs_sessions', find_program('sessions.py'), depends: ladder_programs, suite: 'system', timeout: 120,
  args: [meson.project_build_root(),
         files('../../README.md', '../../docs/http.md', '../../docs/redis.md', '../../docs/journal.md',
               '../../docs/sql.md', '../../docs/import.md', '../../examples/README.md',
               '../../examples/auction/README.md')],
  env: {'TEST_APT': 'netcat-openbsd patch redis-tools'})
test('docs_routes', find_program('sessions.py'), depends: ladder_programs, suite: 'system', timeout: 200,
  args: [meson.project_build_root(), files('../../docs/routes.md')])
test('docs_transactions', find_program('sessions.py'), depends: flotilla_program, suite: 'system', timeout: 200,
  args: [meson.project_build_root(), files('../../docs/transactions.md')], env: {'TEST_NPM': 'tests/javascript'})
# The tutorial, whose files are saved and compiled as a reader would.
test('docs_tutorial', find_program('sessions.py'), depends: ladder_programs, suite: 'system', timeout: 200,
  args: [meson.project_build_root(), files('../../docs/tutorial.md')],
  env: {'TEST_APT': 'netcat-openbsd patch redis-tools'})
