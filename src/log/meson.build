log_sources = files('block_image.cpp', 'format.cpp', 'log.cpp', 'log_map.cpp', 'log_reader.cpp', 'recovery.cpp',
  'log_check.cpp', 'segment_maker.cpp', 'segments.cpp', 'synced_position.cpp')
log_lib = static_library('log', log_sources, override_options: large_units[log_sources.length()],
  dependencies: [raft_dep, files_dep])
log_dep = declare_dependency(link_with: log_lib, dependencies: [raft_dep, files_dep])
flotilla_parts += log_lib
