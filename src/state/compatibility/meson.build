state_sources += files('edit_advice.cpp', 'own_program.cpp', 'retyping.cpp', 'rollout.cpp', 'rule_check.cpp',
  'semantic_check.cpp', 'start_check.cpp', 'table_pass.cpp', 'type_check.cpp', 'verify.cpp', 'definitions.cpp')
