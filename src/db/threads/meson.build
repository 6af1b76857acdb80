db_sources += files('job_queue.cpp', 'thread_executor.cpp')
