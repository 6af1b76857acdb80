# ./dev chaos: members and clients in networks of their own, which run.py disturbs.
checker_lib = static_library('chaos_checker', 'checker.cpp', 'object.cpp')
checker_dep = declare_dependency(link_with: checker_lib, include_directories: include_directories('.'))
test('chaos_checker', executable('test_chaos_checker', 'checker_test.cpp', dependencies: [checker_dep, test_dep]),
  suite: 'unit')

chaos_member_lib = static_library('chaos_member', 'member.cpp', 'commands.cpp', 'proxy.cpp', dependencies: flotilla_dep)
chaos_members = []
foreach edit : ['0', '1', '2']
  chaos_members += executable('member' + edit, 'edit.cpp', cpp_args: '-DCHAOS_EDIT=' + edit, link_whole: chaos_member_lib,
    dependencies: flotilla_dep)
endforeach
chaos_clients = executable('clients', 'client.cpp', 'clients.cpp', 'pipelined.cpp', dependencies: [checker_dep, flotilla_dep])
chaos_clock = shared_library('chaos_clock', 'clock.cpp')

chaos_programs = [chaos_members, chaos_clients, chaos_clock, flotilla_program]
chaos = find_program('run.py')
test('chaos', chaos, args: [meson.project_build_root(), '--minutes', '0.4', '--nemesis',
  'kill-leader,isolate-leader,pause-leader,kill-all,wipe,transfer'], depends: chaos_programs, suite: 'system', timeout: 120, priority: 1,
  env: {'TEST_APT': 'iproute2 nftables util-linux'})
test('chaos_damage', chaos, args: [meson.project_build_root(), '--minutes', '0.25', '--nemesis', 'flip-bits,rot,kill-leader'],
  depends: chaos_programs, suite: 'system', timeout: 120, priority: 1,
  env: {'TEST_APT': 'iproute2 nftables util-linux'})
test('chaos_edits', chaos, args: [meson.project_build_root(), '--minutes', '0.25', '--nemesis', 'edit'],
  depends: chaos_programs, suite: 'system', timeout: 120, priority: 1,
  env: {'TEST_APT': 'iproute2 nftables util-linux'})
# Stale reads that a member gives on purpose must be found.
test('chaos_weakened', chaos, args: [meson.project_build_root(), '--weakened'], depends: chaos_programs, suite: 'system',
  timeout: 60, priority: 1,
  env: {'TEST_APT': 'iproute2 nftables util-linux'})
if not sanitized  # a sanitizer must be the first library of a process
  test('redis_wrong_clock', find_program('../redis/wrong_clock.py'), args: [flotilla_program, chaos_clock], suite: 'system', timeout: 120,
    env: {'TEST_APT': 'redis-server redis-tools'})
  test('cli_schema', find_program('../cli/schema_test.py'), args: [flotilla_program, declared_tables], depends: chaos_clock,
       env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'process', timeout: 180)
  test('cli_token_expiry', find_program('../cli/token_expiry_test.py'), args: [flotilla_program, chaos_clock], suite: 'process',
    env: {'PYTHONDONTWRITEBYTECODE': '1'}, timeout: 180)
  test('runbooks', find_program('../docs/runbooks.py'), args: [flotilla_program, chaos_clock], suite: ['system', 'release'],
    env: {'PYTHONDONTWRITEBYTECODE': '1'}, timeout: 600, priority: 1)
  test('cli_time_ahead', find_program('../cli/time_ahead_test.py'), args: fatal_commands, depends: chaos_clock, suite: 'process',
    env: {'PYTHONDONTWRITEBYTECODE': '1'}, timeout: 180)
endif
