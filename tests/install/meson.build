test('user_build', find_program('user_build.sh'), args: meson.project_source_root(), suite: 'style')
# With all objects of the core, the link fails if one of them calls a server.
whole_core = executable('whole_core', 'hello.cpp', link_whole: flotilla_core_lib, cpp_args: '-O0', kwargs: {
  'include_directories': public_headers['include_directories'], 'dependencies': [public_headers['dependencies'], core_links]})
test('core', find_program('sh'), args: ['-c', 'made=$(mktemp -d); trap "rm -r $made" EXIT; "$0" "$made/data"', whole_core],
  suite: 'system')
test('symbols', find_program('symbols.py'), args: [flotilla_shared, flotilla_c_shared, flotilla_testing_lib], suite: 'system',
  timeout: 60,
  env: {'TEST_APT': 'clang-22'})
test('install', find_program('consumers.sh'), args: meson.project_build_root(), depends: installed_targets, suite: ['system', 'release'],
  timeout: 120, priority: 1,
  env: {'TEST_APT': 'cmake dpkg-dev make'})
test('package', find_program('package.sh'), args: meson.project_build_root(), depends: installed_targets, suite: ['system', 'release'],
  timeout: 120, priority: 1,
  env: {'TEST_APT': 'dpkg-dev iproute2 lintian man-db systemd'})
test('npm', find_program('npm.sh'), args: ladder['auction'], suite: ['system', 'release'], timeout: 120,
  env: {'TEST_NPM': 'tests/javascript'})
test('wheel', find_program('wheel.sh'), args: meson.project_build_root(), depends: flotilla_python_shared, suite: ['system', 'release'],
  timeout: 180,
  env: {'TEST_APT': 'mypy python3-pip'})
if get_option('examples')
  test('containers', find_program('containers.sh'), args: [flotilla_program, ladder['auction']], suite: ['system', 'extended'], timeout: 600,
    env: {'TEST_APT': 'dpkg-dev iproute2'})
endif
