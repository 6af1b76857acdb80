schema_sources += files('declared.cpp', 'rule_keys.cpp', 'schema_access.cpp')
