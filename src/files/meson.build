files_sources = files('file.cpp', 'posix_file.cpp')
files_lib = static_library('files', files_sources, override_options: large_units[files_sources.length()],
  dependencies: base_dep)
files_dep = declare_dependency(link_with: files_lib, dependencies: base_dep)
flotilla_parts += files_lib

# File systems for tests: in memory with crashes, and one whose calls fail. Part of src/testing.
files_testing_lib = static_library('files_testing', 'faulty_file.cpp', 'memory_file.cpp', dependencies: base_dep)
files_testing_dep = declare_dependency(link_with: files_testing_lib, dependencies: files_dep)
