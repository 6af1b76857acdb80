# In the library, so that an application can run the verbs with its own commands.
cli_lib = static_library('cli', 'bench.cpp', 'bytes.cpp', 'compare.cpp', 'completion.cpp', 'connection.cpp', 'data.cpp', 'doctor.cpp',
  'doctor_report.cpp', 'explain.cpp', 'flotilla.cpp', 'import_redis.cpp', 'key_type.cpp', 'log.cpp', 'member_output.cpp', 'members.cpp', 'quorum.cpp', 'recover.cpp', 'redis_client.cpp', 'replay.cpp', 'report.cpp',
  'restore.cpp', 'secret.cpp', 'serve.cpp', 'skip.cpp', 'status.cpp', 'top.cpp', 'upkeep.cpp', 'verify.cpp', 'watch.cpp', 'redis_stream.cpp', 'redis_entry.cpp', 'config_file.cpp',
  include_directories: lib_include, link_with: [standard_lib, http_lib, redis_lib, redis_scripts_lib, redis_types_lib], dependencies: [db_dep, cli11_dep, toml_dep],
  cpp_args: outer_args, override_options: ['unity_size=9'])
flotilla_parts += cli_lib
flotilla_program = executable('flotilla', 'main.cpp', link_with: cli_lib, include_directories: lib_include,
  dependencies: db_dep, kwargs: product)
