# Random values through every interface.
round_trip_program = executable('round_trip_program', 'program.cpp', link_with: cli_lib, include_directories: lib_include,
  dependencies: db_dep)
test('round_trip', find_program('round_trip_test.py'), args: [round_trip_program, '-'],
  env: remote_environment + {
    'PYTHONPATH': remote_environment['PYTHONPATH'] + ':' + meson.project_source_root() / 'tests/python/remote'},
  suite: 'process', timeout: 300)
