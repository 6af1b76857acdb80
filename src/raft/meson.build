raft_sources = files('backlog.cpp', 'configuration.cpp', 'core.cpp', 'election.cpp', 'entry.cpp', 'invariants.cpp', 'log_writes.cpp',
  'membership.cpp', 'progress.cpp', 'quorum.cpp', 'read_index.cpp', 'replication.cpp', 'snapshot.cpp', 'tail.cpp',
  'transfer.cpp', 'window.cpp')
raft_lib = static_library('raft', raft_sources, override_options: large_units[raft_sources.length()],
  dependencies: base_dep)
raft_dep = declare_dependency(link_with: raft_lib, dependencies: base_dep)
flotilla_parts += raft_lib
