engine_sources += files('entries.cpp', 'merged_runs.cpp', 'radix_sort.cpp', 'run_cursor.cpp', 'run_set.cpp')
