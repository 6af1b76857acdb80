repair_sources = files('amendment.cpp', 'archive_check.cpp', 'archive_restore.cpp', 'later_records.cpp', 'restored_access.cpp',
  'doctor.cpp', 'fork.cpp', 'history.cpp', 'indexes.cpp', 'recover.cpp', 'restore.cpp', 'salvage.cpp',
  'stopped_member.cpp', 'test_copy.cpp', 'time_reset.cpp', 'live_content.cpp')
repair_lib = static_library('repair', repair_sources, override_options: large_units[repair_sources.length()],
  dependencies: [datadir_dep, services_dep])
repair_dep = declare_dependency(link_with: repair_lib, dependencies: [datadir_dep, services_dep])
flotilla_parts += repair_lib
