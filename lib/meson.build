# Ready-made parts: written on the public headers alone, linked into the one library for convenience. These belong
# to the core; the top meson.build adds the other folders.
lib_include = include_directories('.')
standard_sources = []
foreach folder : ['common', 'standard', 'health']
  subdir(folder)
endforeach
standard_lib = static_library('standard', standard_sources, override_options: large_units[standard_sources.length()],
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep])
flotilla_parts += standard_lib
