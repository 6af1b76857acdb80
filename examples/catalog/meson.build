# The demo needs neither the HTTP server, nor the Redis server, nor the command line, so it does not wait for them to compile.
database_dep = declare_dependency(include_directories: flotilla_include, link_with: db_lib,
  dependencies: [expected_dep, fmt_dep, threads_dep])
catalog_lib = static_library('catalog', 'package.cpp', 'catalog.cpp', 'loader.cpp', 'member_process.cpp',
  dependencies: database_dep)
catalog_dep = declare_dependency(link_with: catalog_lib, include_directories: include_directories('.'),
  dependencies: flotilla_dep)
catalogd = executable('catalogd', 'catalogd.cpp', link_with: catalog_lib, dependencies: database_dep)
catalog_demo = executable('demo', 'demo.cpp', link_with: catalog_lib, dependencies: database_dep)
