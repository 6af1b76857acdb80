files_sources = files('deadline_file.cpp', 'file.cpp', 'ownership.cpp', 'posix_file.cpp')
files_lib = static_library('files', files_sources, override_options: large_units[files_sources.length()],
  dependencies: base_dep)
files_dep = declare_dependency(link_with: files_lib, dependencies: base_dep)
flotilla_parts += files_lib
