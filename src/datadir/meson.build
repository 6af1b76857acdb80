datadir_sources = files('conversion.cpp', 'directory_lock.cpp', 'identity.cpp', 'inherited_files.cpp',
  'interruption.cpp', 'layout.cpp', 'lost_files.cpp', 'other_databases.cpp', 'replay.cpp', 'skip.cpp',
  'skipped_file.cpp', 'start.cpp')
datadir_lib = static_library('datadir', datadir_sources, override_options: large_units[datadir_sources.length()],
  dependencies: [convert_dep, net_dep])
datadir_dep = declare_dependency(link_with: datadir_lib, dependencies: [convert_dep, net_dep])
flotilla_parts += datadir_lib
