# A broken invariant stops the member that met it, or, where developers look on, the process.
db_args = get_option('broken_invariant') == 'stop' ? ['-DFLOTILLA_STOP_ON_BROKEN_INVARIANT'] : []
db_sources = files('callers.cpp', 'client_backup.cpp', 'client_feed.cpp', 'client_relay.cpp', 'client_session.cpp', 'db.cpp',
  'db_impl.cpp', 'deprecated.cpp', 'explain.cpp', 'job_queue.cpp', 'live_queries.cpp', 'opening.cpp', 'option_checks.cpp',
  'option_names.cpp', 'queries.cpp', 'query_pool.cpp', 'replay.cpp', 'thread_executor.cpp', 'tokens.cpp', 'unsent_backup.cpp',
  'consumers.cpp', 'event_pages.cpp', 'event_reads.cpp', 'rejoin.cpp', 'memory_limit.cpp')
db_lib = static_library('db', db_sources, override_options: large_units[db_sources.length()],
  cpp_args: db_args, dependencies: [member_dep, repair_dep, client_dep])
db_dep = declare_dependency(link_with: db_lib, dependencies: [member_dep, repair_dep, client_dep])
flotilla_parts += db_lib
