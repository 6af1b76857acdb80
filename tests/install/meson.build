test('user_build', find_program('user_build.sh'), args: meson.project_source_root(), suite: 'style')
test('symbols', find_program('symbols.py'), args: [flotilla_shared, flotilla_c_shared, flotilla_testing_lib], suite: 'release',
  timeout: 60)
test('install', find_program('consumers.sh'), args: meson.project_build_root(), depends: installed_targets, suite: 'release',
  timeout: 120, priority: 1)
test('package', find_program('package.sh'), args: meson.project_build_root(), depends: installed_targets, suite: 'release',
  timeout: 120, priority: 1)
test('npm', find_program('npm.sh'), args: ladder['auction'], suite: 'release', timeout: 120)
test('wheel', find_program('wheel.sh'), args: meson.project_build_root(), depends: flotilla_python_shared, suite: 'release',
  timeout: 180)
if get_option('examples')
  test('containers', find_program('containers.sh'), args: [flotilla_program, ladder['auction']], suite: 'release', timeout: 600)
endif
