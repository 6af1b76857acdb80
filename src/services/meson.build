services_lib = static_library('services', 'administration.cpp', 'change.cpp', 'consensus.cpp', 'farewell.cpp', 'forwarding.cpp',
  'joining.cpp', 'presence.cpp', 'raft_message.cpp', 'service.cpp', 'snapshot_receiver.cpp', 'snapshot_sender.cpp',
  'snapshots.cpp',
  override_options: large_units,
  dependencies: [raft_dep, state_dep, net_dep])
services_dep = declare_dependency(link_with: services_lib, dependencies: [raft_dep, state_dep, net_dep])
flotilla_parts += services_lib
