# The golden files contain scripts.
if lua_dep.found()
  test('formats', find_program('golden_test.py'), args: [flotilla_program, chaos_clock], suite: 'system', timeout: 300)
endif
test('formats_tokens', find_program('tokens.py'), args: flotilla_program, env: {'PYTHONDONTWRITEBYTECODE': '1'},
     suite: 'system', timeout: 120)
test('formats_history', find_program('history.py'), args: flotilla_program, env: {'PYTHONDONTWRITEBYTECODE': '1'},
     suite: 'system', timeout: 120)
test('formats_transactions', find_program('transactions.py'), args: [flotilla_program, chaos_clock],
     env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'system', timeout: 120)
accounts = executable('accounts', 'accounts.cpp', link_with: cli_lib, include_directories: lib_include, dependencies: db_dep,
                      cpp_args: '-O0', build_by_default: false)
if sqlite_dep.found()
  test('formats_tables', find_program('tables.py'), args: accounts, env: {'PYTHONDONTWRITEBYTECODE': '1'},
       suite: 'system', timeout: 120)
  test('formats_migrations', find_program('migrations.py'), args: [accounts, chaos_clock], env: {'PYTHONDONTWRITEBYTECODE': '1'},
       suite: 'system', timeout: 300)
endif
test('formats_unconfirmed', find_program('unconfirmed.py'), args: accounts, env: {'PYTHONDONTWRITEBYTECODE': '1'},
     suite: 'system', timeout: 120)
test('formats_background', find_program('background.py'),
     args: [executable('sums', 'sums.cpp', link_with: cli_lib, include_directories: lib_include,
                       dependencies: db_dep, cpp_args: '-O0', build_by_default: false), chaos_clock],
     env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'system', timeout: 120)
# For the next test:
foreach release : ['0.1.0', '1.0.0', '1.0.1', '1.1.0', '1.2.0', '1.3.0']
  configure_file(input: 'sets' / release + '.tar.xz', output: release + '.tar.xz', copy: true)
endforeach
configure_file(input: '0.1.0/api_0.tar.xz', output: 'api_0.tar.xz', copy: true)
test('formats_conversion',
     executable('test_conversion', 'conversion_test.cpp', 'conversion_crash_test.cpp', 'database_conversion_test.cpp',
                objects: memory_files,
                link_with: standard_lib, include_directories: lib_include, dependencies: [db_dep, test_dep]),
     suite: 'system', timeout: 300)
test('formats_programs', find_program('programs_test.py'), args: [meson.project_build_root(), cpp.cmd_array()],
     depends: [flotilla_lib, flotilla_testing_lib, flotilla_shared, flotilla_program], suite: ['system', 'release'], timeout: 1200, priority: 1,
  env: {'TEST_APT': 'netcat-openbsd patch redis-tools'})
# One example of the previous release, so that CI shows a broken program at once.
test('formats_examples', find_program('programs_test.py'), args: [meson.project_build_root(), cpp.cmd_array(), '-k', 'one_example'],
     depends: [flotilla_lib, flotilla_testing_lib], suite: 'system', timeout: 300, priority: 1)
