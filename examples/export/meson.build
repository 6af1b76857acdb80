nats_dep = dependency('libnats', required: false)
# Without the library, the disabler also leaves out the test of this program.
to_nats = disabler()
if nats_dep.found()
  to_nats = executable('to_nats', 'to_nats.cpp', dependencies: [flotilla_dep, nats_dep], cpp_args: '-O0')
endif
