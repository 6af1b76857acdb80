schema_sources += files('declared.cpp', 'duplicates.cpp', 'rule_keys.cpp', 'schema_access.cpp')
