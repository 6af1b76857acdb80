# A broken invariant stops the member that met it, or, where developers look on, the process.
db_args = get_option('broken_invariant') == 'stop' ? ['-DFLOTILLA_STOP_ON_BROKEN_INVARIANT'] : []
db_sources = files('db.cpp', 'db_impl.cpp', 'explain.cpp', 'recorded.cpp', 'replay.cpp',
  'unsent_backup.cpp', 'host.cpp', 'json_callers.cpp', 'background_work.cpp', 'renewals.cpp')
foreach folder : ['threads', 'open', 'tokens', 'queries', 'consumers', 'clients']
  subdir(folder)
endforeach
db_lib = static_library('db', db_sources, override_options: large_units[db_sources.length()],
  cpp_args: db_args, dependencies: [member_dep, repair_dep, client_dep])
db_dep = declare_dependency(link_with: db_lib, dependencies: [member_dep, repair_dep, client_dep])
flotilla_parts += db_lib
