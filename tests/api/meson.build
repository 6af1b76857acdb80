test('mistakes', find_program('mistakes.py'), args: cpp.cmd_array(), suite: 'release', timeout: 60)
