table_file_sources = files('formats.cpp', 'parts.cpp', 'row_commands.cpp', 'source.cpp', 'table_file.cpp', 'types.cpp',
  'values.cpp')
table_file_lib = static_library('table_file', table_file_sources, override_options: large_units[table_file_sources.length()],
  include_directories: lib_include, link_with: rows_lib, dependencies: encoding_dep, cpp_args: outer_args)
