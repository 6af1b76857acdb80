member_sources += files('cluster_search.cpp', 'formation.cpp', 'runs.cpp', 'second_cluster.cpp', 'split_guard.cpp')
