standard_sources += files('health.cpp', 'health_voters.cpp', 'member_problems.cpp', 'survey.cpp')
