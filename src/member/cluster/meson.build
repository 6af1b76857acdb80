member_sources += files('absent_members.cpp', 'cluster_search.cpp', 'formation.cpp', 'runs.cpp', 'second_cluster.cpp')
