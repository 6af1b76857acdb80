journal_sources = files('archive.cpp', 'archiver.cpp', 'backlog.cpp', 'branch.cpp', 'branch_choice.cpp', 'consumers.cpp',
  'disk_budget.cpp', 'finder.cpp', 'fingerprints.cpp', 'journal.cpp', 'lineage.cpp', 'merging.cpp', 'retention.cpp', 'spool.cpp',
  'succession.cpp', 'upkeep.cpp', 'volume.cpp', 'watching.cpp')
journal_lib = static_library('journal', journal_sources, override_options: large_units[journal_sources.length()],
  dependencies: state_dep)
journal_dep = declare_dependency(link_with: journal_lib, dependencies: state_dep)
flotilla_parts += journal_lib
