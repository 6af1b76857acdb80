net_sources = []
foreach folder : ['wire', 'tcp', 'tls', 'links', 'port']
  subdir(folder)
endforeach
net_lib = static_library('net', net_sources, override_options: large_units[net_sources.length()],
  dependencies: [common_dep, boost_dep, openssl_dep, raft_dep])
net_dep = declare_dependency(link_with: net_lib, dependencies: [base_dep, raft_dep])
flotilla_parts += [net_lib]
