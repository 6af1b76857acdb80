log_lib = static_library('log', 'block_image.cpp', 'format.cpp', 'log.cpp', 'log_map.cpp', 'log_reader.cpp',
  'recovery.cpp', 'segment_maker.cpp', 'segments.cpp', 'synced_position.cpp',
  override_options: large_units,
  dependencies: [raft_dep, files_dep])
log_dep = declare_dependency(link_with: log_lib, dependencies: [raft_dep, files_dep])
flotilla_parts += log_lib
