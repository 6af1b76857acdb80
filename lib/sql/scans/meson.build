sql_engine_sources += files('budget.cpp', 'catalogue.cpp', 'condition.cpp', 'hashed_pairs.cpp', 'plan.cpp',
  'relation.cpp', 'scan.cpp', 'statistics.cpp')
