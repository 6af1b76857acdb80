subdir('files')
# Tests of an application's own commands, and what our own tests share with them. A library of its own, so that programs
# do not carry it.
testing_sources = files('cluster.cpp', 'final_history.cpp', 'machine.cpp', 'referee.cpp', 'scratch.cpp',
  'simulated_host.cpp')
testing_lib = static_library('testing', testing_sources, override_options: small_units[testing_sources.length()],
  dependencies: [db_dep, files_testing_dep])
testing_dep = declare_dependency(link_with: testing_lib, dependencies: [db_dep, files_testing_dep])
