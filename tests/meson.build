# A test declares all that ./dev needs to know about it where it is defined.
#
# Its first suite is its kind. `unit` runs in one process, `process` starts real ones, and `sim` runs in one thread.
# `system` uses the product from outside, `style` checks the sources, and `crash` and `limits` are long runs.
# `./dev test --most` runs `unit`, `process` and `style`. Sanitized builds run only `unit`, `process` and `sim`.
#
# A further suite may name its tier. Without one, it runs in CI and for a release.
#   main       also runs in a plain `./dev test`, so that a newcomer soon has a result
#   release    takes too long for CI, or needs large outside tools
#   extended   runs only by name, or in an extended check of `./dev release`
# The suite `threads` also runs with the thread sanitizer, and CI also runs the suite `asan` with AddressSanitizer.
#
# In its `env`, TEST_APT lists the Debian packages that it runs, and TEST_NPM the folders whose package.json it needs.
#
# Tests with a `priority` take longest and start first. The highest mostly waits, so the others run beside it.
# Tests that run alone come last, because all others must end before them.

# Assertions are calls instead of inline try blocks, which halves the compile time of the tests. An exception from a
# checked expression then ends its test case, which is also a failure.
doctest_args = ['-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS']
# With Clang 22, doctest names its functions by their lines, which repeat in a unity build.
# It also includes <ciso646>, about which the standard library warns.
if cpp.get_id() == 'clang'
  doctest_args += ['-DDOCTEST_COUNTER=__COUNTER__', '-Wno-c2y-extensions', '-Wno-cpp']
endif
# These four checks of UndefinedBehaviorSanitizer precede every memory access and take half of the tests' compile time.
# The library is built with all checks, and AddressSanitizer still checks the memory accesses of the tests.
if get_option('b_sanitize').contains('undefined')
  doctest_args += '-fno-sanitize=null,alignment,object-size,vptr'
endif
# The optimiser takes half of a test's compile time. Tests run mostly in the library, which is optimised.
if get_option('optimization') != '0'
  doctest_args += '-O0'
endif
sanitized = get_option('b_sanitize') != 'none'
if sanitized
  doctest_args += '-DFLOTILLA_SANITIZED'
endif
if get_option('unity') != 'on'
  doctest_args += '-Wno-shadow'  # a local name of a test may hide one of its fixtures
endif
test_main = static_library('test_main', 'support/main.cpp', cpp_args: cpp.get_id() == 'clang' ? ['-Wno-cpp'] : [],
                           dependencies: [doctest_dep])
test_dep = declare_dependency(link_with: test_main, compile_args: doctest_args, dependencies: [doctest_dep],
  include_directories: [include_directories('.'), source_include])

# Like flotilla_testing_dep, but without the command line, which CI does not build with sanitizers.
servers_dep = declare_dependency(link_with: [rows_lib, standard_lib, http_lib, sql_lib, redis_lib, redis_commands_lib, table_file_lib],
  include_directories: lib_include, dependencies: testing_dep)

# The linker keeps the first copy of each inline function. Tests that compute much in such functions list these `objects`,
# which come before their own. So they run the optimised copies, and take half of the time.
memory_files = files_testing_lib.extract_all_objects(recursive: false)
simulator = [memory_files, testing_lib.extract_all_objects(recursive: false)]

beside = find_program('support/beside.sh')

layers = find_program('layers.sh')
test('layers', layers, args: meson.project_source_root(), suite: ['style', 'main'])
test('layers_self', layers, args: '--self-test', suite: 'style')
test('catalogue', find_program('catalogue.sh'), suite: 'style')
# Every mutant still finds the code that it changes. `./dev mutants` runs them.
test('mutants', find_program('mutants/run.py'), args: '--list', suite: 'style')
test('dev', find_program('dev/dev_test.py'), args: meson.project_build_root(), suite: 'style')
test('spin', find_program('spin/run.sh'), suite: ['system', 'release'], timeout: 120,
  env: {'TEST_APT': 'gcc spin'})

subdir('base')
subdir('commands')
subdir('raft')
subdir('agreement')
subdir('sim/core')
subdir('files')
subdir('log')
subdir('engine')
subdir('state')
subdir('net')
subdir('bench')
subdir('sim/member')
subdir('sim/answers')
simulated_member = [simulator, sim_member_lib.extract_all_objects(recursive: false)]
subdir('services')
subdir('datadir')
subdir('repair')
subdir('member')
subdir('db')
subdir('journal')
subdir('client')
subdir('lib')
subdir('redis')
subdir('testing')
subdir('model')
subdir('transactions')
subdir('lifecycle')
subdir('api')
subdir('c')
subdir('python')
subdir('install')
subdir('crash')
subdir('limits')
if get_option('examples')
  subdir('examples')
  subdir('docs')
  subdir('process')
  subdir('cli')
  if sqlite_dep.found()
    subdir('lib/sql')
  endif
  subdir('python/remote')
  if sqlite_dep.found()
    subdir('round_trip')
  endif
  subdir('http')
  subdir('archive')
  subdir('export')
  subdir('attack')
  subdir('chaos')
  subdir('formats')
endif
if get_option('fuzz')
  subdir('fuzz')
endif
