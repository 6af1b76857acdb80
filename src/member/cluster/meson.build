member_sources += files('cluster_search.cpp', 'formation.cpp', 'runs.cpp', 'second_cluster.cpp')
