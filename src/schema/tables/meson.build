schema_sources += files('commit.cpp', 'correction_types.cpp', 'cursors.cpp', 'merged.cpp', 'open_table.cpp',
  'read_checks.cpp', 'catalog_view.cpp', 'running_query.cpp', 'recorded.cpp', 'references.cpp', 'removal.cpp', 'row_slots.cpp', 'row_writer.cpp',
  'rule_reads.cpp', 'rule_writes.cpp', 'sequence.cpp', 'sorted_build.cpp', 'staged_import.cpp', 'table_copy.cpp',
  'unenforced.cpp', 'unknown_fields.cpp')
