base_sources = files('assert.cpp', 'build_id.cpp', 'crc32c.cpp', 'detached.cpp', 'error.cpp',
  'error_codec.cpp', 'file_access.cpp', 'fork.cpp', 'hex.cpp', 'histogram.cpp', 'log_sink.cpp', 'not_inherited.cpp', 'output.cpp',
  'sha.cpp', 'thread.cpp', 'types.cpp', 'unicode.cpp', 'value_text.cpp')
base_lib = static_library('base', base_sources, override_options: large_units[base_sources.length()],
  dependencies: [common_dep, boost_dep, iconv_dep, openssl_dep, xxhash_dep])
base_dep = declare_dependency(link_with: base_lib, dependencies: [common_dep, boost_dep])
flotilla_parts = [base_lib]
