test('python', find_program('run.sh'), args: flotilla_c_shared, env: {'FLOTILLA_PROGRAM': flotilla_program.full_path()},
  depends: flotilla_program, suite: 'release', timeout: 120, priority: 1)
