schema_sources += files('definitions.cpp', 'edit_advice.cpp', 'new_names.cpp', 'retyping.cpp', 'rollout.cpp',
  'rule_check.cpp', 'semantic_check.cpp', 'start_check.cpp', 'table_pass.cpp', 'type_check.cpp', 'verify.cpp')
