state_sources += files('fit.cpp', 'migration.cpp', 'open_table.cpp', 'pieces.cpp', 'plan.cpp', 'reading.cpp', 'recorded.cpp', 'sequence.cpp', 'steps.cpp',
  'verify.cpp', 'beginning.cpp', 'cursors.cpp', 'meanings.cpp', 'move.cpp', 'own_program.cpp', 'rollout.cpp', 'correction_types.cpp')
state_sources += files('pace.cpp', 'row_slots.cpp', 'sorted_build.cpp')
state_sources += files('merged.cpp', 'references.cpp', 'rule_check.cpp', 'rule_marks.cpp', 'rule_reads.cpp', 'rule_steps.cpp',
  'rule_writes.cpp')
