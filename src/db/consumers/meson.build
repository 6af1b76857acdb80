db_sources += files('consumer_json.cpp', 'consumers.cpp', 'event_pages.cpp', 'event_reads.cpp')
