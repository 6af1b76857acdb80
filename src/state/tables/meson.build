state_sources += files('correction_types.cpp', 'cursors.cpp', 'merged.cpp', 'open_table.cpp', 'reading.cpp',
  'recorded.cpp', 'references.cpp', 'row_slots.cpp', 'rule_reads.cpp', 'rule_writes.cpp', 'sequence.cpp',
  'sorted_build.cpp', 'table_copy.cpp')
state_sources += files('removal.cpp', 'staged_import.cpp', 'unenforced.cpp')
state_sources += files('commit.cpp', 'read_checks.cpp', 'row_writer.cpp')
