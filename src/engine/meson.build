engine_sources = []
foreach folder : ['lmdb', 'pairs', 'buffer', 'runs']
  subdir(folder)
endforeach
engine_lib = static_library('engine', engine_sources, override_options: large_units[engine_sources.length()],
  dependencies: [files_dep, lmdb_dep, xxhash_dep])
engine_dep = declare_dependency(link_with: engine_lib, dependencies: [files_dep, lmdb_dep, xxhash_dep])
flotilla_parts += [engine_lib]
