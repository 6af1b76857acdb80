schema_sources = files('program.cpp', 'program_checks.cpp')
foreach folder : ['declared', 'compatibility', 'tables', 'migration']
  subdir(folder)
endforeach
schema_lib = static_library('schema', schema_sources, override_options: large_units[schema_sources.length()],
  dependencies: state_dep)
schema_dep = declare_dependency(link_with: schema_lib, dependencies: state_dep)
flotilla_parts += [schema_lib]
