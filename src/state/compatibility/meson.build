state_sources += files('edit_advice.cpp', 'retyping.cpp')
state_sources += files('own_program.cpp', 'rollout.cpp', 'rule_check.cpp', 'semantic_check.cpp', 'type_check.cpp',
  'verify.cpp')
