# Ready-made parts: written on the public headers alone, linked into the one library for convenience.
lib_include = include_directories('.')
standard_sources = []
foreach folder : ['common', 'standard', 'health']
  subdir(folder)
endforeach
standard_lib = static_library('standard', standard_sources, override_options: large_units[standard_sources.length()],
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, openssl_dep])
subdir('sql')
subdir('http')
subdir('redis')
subdir('rows')
flotilla_parts += [standard_lib, http_lib, redis_lib, rows_lib, sql_lib]
# The C interface is a library of its own, because its name must not change with the C++ interface.
c_sources = files('c/boundary.cpp', 'c/db.cpp', 'c/options.cpp', 'c/txn.cpp', 'c/http.cpp', 'c/signature.cpp')
flotilla_c_lib = static_library('flotilla-c', c_sources, override_options: small_units[c_sources.length()],
  include_directories: [flotilla_include, lib_include], dependencies: expected_dep, kwargs: product)
