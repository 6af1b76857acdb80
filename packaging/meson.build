# What `meson install` installs besides the program. docs/install.md describes it. The shared libraries are linked from
# the objects of the static ones, so nothing is compiled twice.
version = meson.project_version()
numbers = version.split('.')
abi_version = numbers[0] + '.' + numbers[1]  # see docs/compatibility.md
libdir = get_option('libdir')

# No public header includes these, which tests/api/headers.py checks.
unneeded_headers = []
foreach name : ['access', 'address_timeout', 'applied_time', 'background_lists', 'catalog_view', 'cause', 'entry_rules',
  'failed_timer', 'hex', 'host', 'redis_restore', 'row_files', 'running_entry', 'running_query', 'runtime_types', 'sha', 'sql_file', 'stream_limits',
  'thread', 'unicode', 'value_text']
  unneeded_headers += 'detail' / name + '.hpp'
endforeach
foreach folder : ['../include/flotilla', '../lib/flotilla']
  install_subdir(folder, install_dir: get_option('includedir'), exclude_files: unneeded_headers)
endforeach

# The packages of pkg-config that the users of the static libraries must link.
needed = []
needed_by_core = []
foreach link : with_servers ? flotilla_links : core_links
  if link.found() and link.type_name() == 'pkgconfig'
    needed += link.name()
    needed_by_core += link.name().startswith('lua') or link.name() == 'sqlite3' ? [] : link.name()
  endif
endforeach
needed_by_testing = []
foreach name : ['fmt', 'libxxhash']
  needed_by_testing += name in needed ? [name] : []
endforeach

# The core and the whole library must not meet in one program, which would then have two copies of the library's state.
# pkgconf ignores the field Conflicts, so version.h refuses both macros together.
# -pthread defines a macro, so a header that was precompiled without it would not fit a command that also links.
pkg = import('pkgconfig')
pkg.generate(name: 'flotilla-core', version: version,
  description: 'An embedded, replicated, programmable database, for C++, without its servers and SQL',
  libraries: ['-L${libdir}', '-lflotilla-core', '-pthread', iconv_dep], requires: needed_by_core,
  extra_cflags: arithmetic_args + ['-pthread', '-DFLOTILLA_LINKS_CORE'])
pkg.generate(name: 'flotilla-core-testing', version: version,
  description: 'Tests of the commands of an application of flotilla-core, in a simulated cluster',
  libraries: ['-L${libdir}', '-lflotilla-testing'], requires: 'flotilla-core')

if with_servers
  exports = custom_target('exports', output: 'flotilla.map', capture: true,
    depend_files: 'exports.py',
    command: [find_program('exports.py'), find_program('nm'), version, flotilla_lib, flotilla_testing_lib])
  flotilla_shared = shared_library('flotilla', link_whole: flotilla_parts, dependencies: [threads_dep, flotilla_links],
    link_args: ['-Wl,--version-script=' + exports.full_path(), '-Wl,-Bsymbolic-functions'], link_depends: exports,
    include_directories: [flotilla_include, lib_include],  # for flotilla-uninstalled.pc
    version: version, soversion: abi_version, install: true)
  flotilla_c_shared = shared_library('flotilla-c', link_whole: flotilla_c_lib, link_with: flotilla_shared,
    link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'c.map', link_depends: 'c.map',
    soversion: '1', install: true, install_rpath: '$ORIGIN')
  # For the wheel (lib/python/bundle.py): the C interface and what it calls, in one file. It leaves out the Redis server and Lua.
  flotilla_python_shared = shared_library('flotilla-python', link_whole: flotilla_c_lib,
    link_with: [http_lib, sql_lib, standard_lib, rows_lib, table_file_lib], dependencies: db_dep,
    link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'c.map', link_depends: 'c.map',
    build_rpath: '$ORIGIN', build_by_default: false)
  installed_targets = [flotilla_core_lib, flotilla_lib, flotilla_c_lib, flotilla_testing_lib, flotilla_shared,
    flotilla_c_shared, flotilla_program]

  # pkg-config passes on the include paths of private requirements too, which would hide a program's own version of Lua.
  required = []
  lua_libraries = []
  foreach name : needed
    if name.startswith('lua')
      lua_libraries += run_command(find_program('pkg-config'), '--static', '--libs', name, check: true).stdout().split()
    else
      required += name
    endif
  endforeach
  pkg.generate(name: 'flotilla', version: version, description: 'An embedded, replicated, programmable database, for C++',
    libraries: [flotilla_shared, '-pthread'], libraries_private: [iconv_dep, lua_libraries], requires_private: required,
    extra_cflags: arithmetic_args + ['-pthread', '-DFLOTILLA_LINKS_WHOLE'])
  pkg.generate(name: 'flotilla-c', version: version, description: 'An embedded, replicated, programmable database, for C',
    libraries: ['-L${libdir}', '-lflotilla-c'], libraries_private: ['-lstdc++', '-lm'], requires_private: 'flotilla',
    extra_cflags: arithmetic_args)
  pkg.generate(name: 'flotilla-testing', version: version,
    description: 'Tests of the commands of a Flotilla application, in a simulated cluster',
    libraries: ['-L${libdir}', '-lflotilla-testing'], requires: ['flotilla', needed_by_testing])
endif

foreach name : ['flotilla-config.cmake', 'flotilla-config-version.cmake']
  configure_file(input: name + '.in', output: name, install_dir: libdir / 'cmake/flotilla', configuration: {
    'version': version,
    'abi_version': abi_version,
    'compile_options': ';'.join(arithmetic_args),
    'needed': ' '.join(needed),
    'needed_by_core': ' '.join(needed_by_core),
    'with_servers': with_servers ? 'TRUE' : 'FALSE',
    'iconv': iconv_dep.type_name() == 'builtin' ? '' : 'iconv',
    'libdir': get_option('prefix') / libdir,
    'includedir': get_option('prefix') / get_option('includedir'),
  })
endforeach
