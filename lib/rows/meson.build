rows_sources = files('cells.cpp', 'columns.cpp', 'commands.cpp', 'csv.cpp', 'json_lines.cpp', 'literals.cpp', 'spellings.cpp',
  'text_input.cpp', 'writing.cpp')
rows_lib = static_library('rows', rows_sources, override_options: small_units[rows_sources.length()],
  include_directories: lib_include, dependencies: encoding_dep, cpp_args: outer_args)
