state_sources = files('disk.cpp', 'disk_copies.cpp', 'store.cpp', 'time_reset.cpp')
foreach folder : ['values', 'access', 'rows', 'copies', 'txn', 'earlier', 'apply', 'checkpoints']
  subdir(folder)
endforeach
state_lib = static_library('state', state_sources, override_options: large_units[state_sources.length()],
  dependencies: [commands_dep, encoding_dep, engine_dep, agreement_dep, openssl_dep])
state_dep = declare_dependency(link_with: state_lib, dependencies: [commands_dep, encoding_dep, engine_dep, agreement_dep])
flotilla_parts += [state_lib]
