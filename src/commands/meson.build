commands_sources = files('closure.cpp', 'command.cpp', 'command_label.cpp', 'declarations.cpp', 'table_declaration.cpp', 'typed.cpp',
  'feature.cpp', 'interface.cpp', 'interface_file.cpp', 'row_mapping.cpp', 'signatures.cpp')
commands_lib = static_library('commands', commands_sources, override_options: large_units[commands_sources.length()],
  dependencies: encoding_dep)
commands_dep = declare_dependency(link_with: commands_lib, dependencies: encoding_dep)
flotilla_parts += [commands_lib]
