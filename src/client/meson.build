client_lib = static_library('client', 'client.cpp', 'frame_stream.cpp', 'json.cpp', 'link.cpp', 'protocol.cpp',
  'subscription.cpp', dependencies: services_dep)
client_dep = declare_dependency(link_with: client_lib, dependencies: services_dep)
flotilla_parts += client_lib
