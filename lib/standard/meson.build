standard_sources += files('etag.cpp', 'standard.cpp', 'standard_db.cpp')
