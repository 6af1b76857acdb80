http_sources += files('batch.cpp', 'consumers.cpp', 'rows.cpp', 'tables.cpp', 'typed_rows.cpp', 'watch.cpp', 'row_pages.cpp')
http_sources += files('transaction_request.cpp', 'transactions.cpp')
