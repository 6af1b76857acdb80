test('python', find_program('run.sh'), args: flotilla_c_shared, suite: 'release', timeout: 120, priority: 1)
