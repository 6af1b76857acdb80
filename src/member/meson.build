member_sources = files('assembly.cpp', 'member.cpp', 'routes.cpp')
foreach folder : ['driver', 'apply', 'feed', 'report', 'cluster', 'storage', 'leader', 'requests', 'faults']
  subdir(folder)
endforeach
member_lib = static_library('member', member_sources, override_options: large_units[member_sources.length()],
  dependencies: [datadir_dep, services_dep])
member_dep = declare_dependency(link_with: member_lib, dependencies: [datadir_dep, services_dep])
flotilla_parts += member_lib
