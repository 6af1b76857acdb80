# The golden files contain scripts.
if lua_dep.found()
  test('formats', find_program('golden_test.py'), args: [flotilla_program, chaos_clock], suite: 'release', timeout: 300)
endif
# This build plays both parts here, so that `./dev upgrade` still works when a release needs it.
test('formats_upgrade', find_program('upgrade.py'), args: [flotilla_program, flotilla_program], suite: 'release', timeout: 300)
