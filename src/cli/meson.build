cli11_dep = dependency('CLI11', version: '>=2.1.2', include_type: 'system')
# Only its headers are used, so that programs need no further library.
toml_dep = dependency('tomlplusplus', version: '>=3.3', include_type: 'system').partial_dependency(compile_args: true, includes: true)

# In the library, so that an application can run the verbs with its own commands.
cli_sources = files('completion.cpp', 'flotilla.cpp')
foreach folder : ['common', 'serve', 'online', 'import', 'rows', 'offline']
  subdir(folder)
endforeach
cli_lib = static_library('cli', cli_sources,
  include_directories: lib_include, link_with: [rows_lib, standard_lib, http_lib, sql_lib, redis_lib, redis_commands_lib, table_file_lib],
  dependencies: [db_dep, cli11_dep, toml_dep],
  cpp_args: outer_args, override_options: large_units[cli_sources.length()])
flotilla_parts += cli_lib
flotilla_program = executable('flotilla', 'main.cpp', link_with: cli_lib, include_directories: lib_include,
  dependencies: db_dep, kwargs: product)
