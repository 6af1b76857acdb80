client_sources = files('client.cpp', 'frame_stream.cpp', 'json.cpp', 'lease_keeper.cpp', 'link.cpp', 'pipeline.cpp', 'protocol.cpp', 'route.cpp',
  'subscription.cpp', 'token_text.cpp', 'until_known.cpp')
client_lib = static_library('client', client_sources, override_options: small_units[client_sources.length()],
  dependencies: [schema_dep, services_dep])
client_dep = declare_dependency(link_with: client_lib, dependencies: [schema_dep, services_dep])
flotilla_parts += client_lib
