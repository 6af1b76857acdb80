test('user_build', find_program('user_build.sh'), args: meson.project_source_root(), suite: 'style')
test('symbols', find_program('symbols.py'), args: [flotilla_shared, flotilla_c_shared, flotilla_testing_lib], suite: 'release',
  timeout: 60)
test('install', find_program('consumers.sh'), args: meson.project_build_root(), depends: installed_targets, suite: 'release',
  timeout: 120, priority: 1)
