datadir_sources = files('changed_calls.cpp', 'conversion.cpp', 'data_dir.cpp', 'directory_lock.cpp', 'identity.cpp', 'interruption.cpp', 'journal_marker.cpp',
  'journal_run.cpp', 'layout.cpp', 'lock_holder.cpp', 'lost_files.cpp', 'other_databases.cpp', 'plan.cpp', 'replay.cpp', 'restore_core.cpp', 'set_aside.cpp',
  'decisions.cpp', 'catch_up.cpp', 'create.cpp', 'open.cpp', 'program_check.cpp', 'redo_owner.cpp', 'skip.cpp', 'start.cpp', 'test_copy.cpp')
datadir_lib = static_library('datadir', datadir_sources, override_options: large_units[datadir_sources.length()],
  dependencies: [convert_dep, journal_dep, net_dep, schema_dep])
datadir_dep = declare_dependency(link_with: datadir_lib, dependencies: [convert_dep, journal_dep, net_dep, schema_dep])
flotilla_parts += datadir_lib
