convert_sources = files('convert.cpp', 'converted_copy.cpp', 'database.cpp', 'earlier_content.cpp', 'old_log.cpp')
convert_lib = static_library('convert', convert_sources, override_options: large_units[convert_sources.length()],
  dependencies: [log_dep, state_dep])
convert_dep = declare_dependency(link_with: convert_lib, dependencies: [log_dep, state_dep])
flotilla_parts += convert_lib
