member_sources = files('assembly.cpp', 'conversion.cpp', 'directory_lock.cpp', 'doctor.cpp', 'fork.cpp', 'history.cpp',
  'identity.cpp', 'inherited_files.cpp', 'interruption.cpp', 'lost_files.cpp', 'member.cpp', 'other_databases.cpp',
  'recover.cpp', 'replay.cpp', 'restore.cpp', 'salvage.cpp', 'skip.cpp', 'skipped_file.cpp', 'start.cpp',
  'unfinished.cpp')
foreach folder : ['driver', 'apply', 'feed', 'report', 'cluster', 'storage', 'leader', 'requests', 'faults']
  subdir(folder)
endforeach
member_lib = static_library('member', member_sources, override_options: large_units[member_sources.length()],
  dependencies: [convert_dep, log_dep, services_dep])
member_dep = declare_dependency(link_with: member_lib, dependencies: [convert_dep, log_dep, services_dep])
flotilla_parts += member_lib
