schema_sources += files('driver.cpp', 'findings.cpp', 'migration_batch.cpp', 'move.cpp', 'offenders.cpp', 'plan.cpp', 'rule_steps.cpp',
  'step_setup.cpp', 'steps.cpp', 'throttle.cpp')
