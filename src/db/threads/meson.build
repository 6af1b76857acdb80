db_sources += files('job_queue.cpp', 'query_pool.cpp', 'thread_executor.cpp')
