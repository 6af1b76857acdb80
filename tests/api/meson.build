test('mistakes', find_program('mistakes.py'), args: cpp.cmd_array(), suite: 'system', timeout: 120)
test('headers', find_program('headers.py'), args: cpp.cmd_array(), suite: 'style')
test('surface', find_program('surface.py'), suite: 'style')
test('surface_self', find_program('surface.py'), args: '--self-test', suite: 'style')
