# Each example is built against the public headers alone, as an application would be. README.md describes them. They spend
# their time in the library, so optimising them would only slow the build down.
ladder = {}
asio_dep = declare_dependency(dependencies: boost_dep, compile_args: coroutine_args)
ladder_programs = [flotilla_program]
foreach name, parts : {
  'hello': ['hello.cpp', []],
  'bank_demo': ['bank/main.cpp', []],
  'bank_server': ['bank/server.cpp', []],
  'bank_test': ['bank/test.cpp', flotilla_testing_dep],
  'indexes': ['indexes.cpp', []],
  'auction': ['auction/auction.cpp', []],
  'job_queue': ['job_queue.cpp', asio_dep],
  'ledger_demo': ['ledger/main.cpp', []],
  'locks': ['locks.cpp', []],
  'scores': ['scores.cpp', asio_dep],
  'chat': ['chat.cpp', asio_dep],
  'protocol': ['protocol.cpp', []],
  'redis_bank': ['redis/bank.cpp', []],
  'web': ['web.cpp', asio_dep],
  'conduit': ['conduit/main.cpp', openssl_dep],
}
  ladder += {name: executable(name, parts[0], dependencies: [flotilla_dep, parts[1]], cpp_args: '-O0')}
  ladder_programs += ladder[name]
endforeach

namespace_service = static_library('namespace', 'namespace/commands.cpp', 'namespace/queries.cpp',
  dependencies: flotilla_dep, cpp_args: '-O0')
fuse_dep = dependency('fuse3', version: '>=3.14', required: false)
foreach name, parts : {'nsd': ['nsd.cpp', []], 'namespace_test': ['test.cpp', flotilla_testing_dep]} + (
    fuse_dep.found() ? {'nsfs': ['nsfs.cpp', fuse_dep]} : {})
  ladder += {name: executable(name, 'namespace' / parts[0], link_with: namespace_service,
    dependencies: [flotilla_dep, parts[1]], cpp_args: '-O0')}
  ladder_programs += ladder[name]
endforeach

# docs/tutorial.md uses this to compile a reader's first program.
configure_file(input: 'flotilla.pc.in', output: 'flotilla.pc', configuration: {
  'version': meson.project_version(),
  'source': meson.project_source_root(),
  'libraries': flotilla_testing_lib.full_path() + ' ' + flotilla_lib.full_path(),
  'cflags': ' '.join(arithmetic_args),
  'requires': ' '.join(needed),
})

subdir('catalog')
subdir('tpcc')
subdir('export')
alias_target('ladder', ladder_programs + tpcc_program)
