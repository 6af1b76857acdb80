# Ready-made parts: written on the public headers alone, linked into the one library for convenience.
lib_include = include_directories('.')
standard_lib = static_library('standard', 'access.cpp', 'health.cpp', 'health_machine.cpp', 'health_voters.cpp', 'http/etag.cpp', 'standard.cpp', 'standard_db.cpp', 'survey.cpp',
  override_options: ['unity_size=16'],  # Meson 1.0 cannot reuse the objects if the sources fill their last unit exactly
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, openssl_dep])
# The status page is served as one file: its style sheet and its script replace the comments that name them.
page_text = import('fs').read('http/page.html')
foreach part : ['page.css', 'page.js']
  page_text = page_text.replace('/* ' + part + ' */\n', import('fs').read('http' / part))
endforeach
http_page = configure_file(input: 'http/page_text.hpp.in', output: 'page_text.hpp', configuration: {'page': page_text})
http_api = configure_file(input: 'http/openapi_text.hpp.in', output: 'openapi_text.hpp',
  configuration: {'openapi': import('fs').read('http/openapi.json')})
# The HTTP server, also on the public headers alone.
http_lib = static_library('http', 'http/admission.cpp', 'http/backup.cpp', 'http/batch.cpp', 'http/call_json.cpp', 'http/commands.cpp',
  'http/exchange.cpp', 'http/input.cpp', 'http/members.cpp', 'http/operations.cpp', 'http/page.cpp', 'http/server.cpp', 'http/tables.cpp',
  'http/text.cpp', 'http/value.cpp', 'http/watch.cpp', http_api, http_page, include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, boost_dep, json_dep],
  cpp_args: outer_args + coroutine_args)
# The data types of the Redis server.
redis_types_lib = static_library('redis_types',
  'redis/call.cpp', 'redis/catalogue.cpp', 'redis/catalogue_replies.cpp', 'redis/elements.cpp', 'redis/space.cpp', 'redis/text.cpp',
  'redis/writer.cpp', 'redis/hashes.cpp', 'redis/keys.cpp', 'redis/list_moves.cpp', 'redis/lists.cpp', 'redis/scans.cpp', 'redis/sets.cpp',
  'redis/sorted_set_ranges.cpp', 'redis/sorted_set_unions.cpp', 'redis/sorted_sets.cpp', 'redis/string_edits.cpp', 'redis/strings.cpp',
  'redis/settings.cpp', 'redis/stored_stream.cpp', 'redis/stream_groups.cpp', 'redis/stream_id.cpp', 'redis/stream_info.cpp',
  'redis/stream_reads.cpp', 'redis/streams.cpp', 'redis/wait.cpp', 'redis/bits.cpp', 'redis/dumps.cpp', 'redis/geo.cpp', 'redis/globe.cpp',
  'redis/hyperloglog.cpp', 'redis/payload.cpp', 'redis/sort.cpp', 'redis/stream_payload.cpp', 'redis/sum.cpp',
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, boost_dep, xxhash_dep, openssl_dep],
  cpp_args: outer_args, override_options: 'unity_size=19')
flotilla_parts += redis_types_lib
# The scripts of the Redis server. Lua must be the build for C: the one for C++ would let scripts catch our exceptions.
lua_dep = dependency('lua5.1', 'lua-5.1', 'lua51', version: '==5.1.5', required: get_option('lua'), include_type: 'system')
script_sources = files('redis/lua/bit.cpp', 'redis/lua/costs.cpp', 'redis/lua/eval.cpp', 'redis/lua/functions.cpp', 'redis/lua/heap.cpp',
  'redis/lua/json.cpp', 'redis/lua/library.cpp', 'redis/lua/machine.cpp', 'redis/lua/msgpack.cpp', 'redis/lua/patterns.cpp',
  'redis/lua/redis.cpp', 'redis/lua/registration.cpp', 'redis/lua/replies.cpp', 'redis/lua/script.cpp', 'redis/lua/standard.cpp',
  'redis/lua/struct.cpp')
redis_scripts_lib = static_library('redis_scripts', lua_dep.found() ? script_sources : 'redis/no_scripts.cpp',
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, lua_dep, openssl_dep],
  cpp_args: outer_args, override_options: 'unity_size=9')  # Meson 1.0 asks for one object too many if this divides the number of sources
flotilla_parts += redis_scripts_lib
# The Redis server, also on the public headers alone.
redis_lib = static_library('redis', 'redis/admission.cpp', 'redis/blocking.cpp', 'redis/client_commands.cpp', 'redis/config.cpp',
  'redis/connection_commands.cpp', 'redis/member_commands.cpp', 'redis/other_commands.cpp', 'redis/server.cpp', 'redis/session.cpp',
  'redis/shared_calls.cpp', 'redis/subscriptions.cpp', 'redis/transactions.cpp', 'redis/user_commands.cpp',
  'redis/channels.cpp', 'redis/commands.cpp', 'redis/entry.cpp', 'redis/mailbox.cpp', 'redis/parser.cpp', 'redis/statistics.cpp',
  'redis/tracking.cpp', 'redis/user.cpp', 'redis/waiters.cpp',
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, boost_dep, xxhash_dep, openssl_dep],
  cpp_args: outer_args + coroutine_args)
flotilla_parts += [standard_lib, http_lib, redis_lib]
# The C interface is a library of its own, because its name must not change with the C++ interface.
flotilla_c_lib = static_library('flotilla-c', 'c/boundary.cpp', 'c/db.cpp', 'c/options.cpp', 'c/txn.cpp',
  include_directories: [flotilla_include, lib_include], dependencies: expected_dep, kwargs: product)
