# Lua must be the build for C: the one for C++ would let scripts catch our exceptions.
lua_dep = dependency('lua5.1', 'lua-5.1', 'lua51', version: '==5.1.5', required: get_option('lua'), include_type: 'system')
script_sources = files('bit.cpp', 'costs.cpp', 'eval.cpp', 'functions.cpp', 'heap.cpp', 'json.cpp', 'library.cpp',
  'machine.cpp', 'msgpack.cpp', 'patterns.cpp', 'redis.cpp', 'registration.cpp', 'replies.cpp', 'script.cpp',
  'standard.cpp', 'struct.cpp')
redis_sources += lua_dep.found() ? script_sources : files('no_scripts.cpp')
