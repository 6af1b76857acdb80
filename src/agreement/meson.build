agreement_sources = files('tally.cpp', 'voter.cpp', 'votes.cpp')
agreement_lib = static_library('agreement', agreement_sources, override_options: large_units[agreement_sources.length()],
  dependencies: raft_dep)
agreement_dep = declare_dependency(link_with: agreement_lib, dependencies: raft_dep)
flotilla_parts += agreement_lib
