# File systems for tests: in memory with crashes, and one whose calls fail.
files_testing_lib = static_library('files_testing', 'faulty_file.cpp', 'memory_file.cpp', dependencies: base_dep)
files_testing_dep = declare_dependency(link_with: files_testing_lib, dependencies: files_dep)
