standard_sources += files('assessment.cpp', 'features.cpp', 'health.cpp', 'health_voters.cpp', 'jobs.cpp', 'journals.cpp', 'member_problems.cpp', 'refused_commands.cpp', 'steps.cpp', 'survey.cpp')
