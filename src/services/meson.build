services_sources = files('administration.cpp', 'change.cpp', 'consensus.cpp', 'echo.cpp', 'farewell.cpp',
  'forwarding.cpp', 'joining.cpp', 'presence.cpp', 'raft_message.cpp', 'records.cpp', 'service.cpp', 'snapshot_receiver.cpp',
  'snapshot_sender.cpp', 'snapshots.cpp', 'votes.cpp')
services_lib = static_library('services', services_sources, override_options: large_units[services_sources.length()],
  dependencies: [raft_dep, state_dep, net_dep])
services_dep = declare_dependency(link_with: services_lib, dependencies: [raft_dep, state_dep, net_dep])
flotilla_parts += services_lib
