# The status page is served as one file: its style sheet and its scripts replace the comments that name them.
page_text = import('fs').read('web/page.html')
foreach part : ['page.css', 'page_json.js', 'page_requests.js', 'page.js', 'page_tables.js', 'page_queries.js']
  page_text = page_text.replace('/* ' + part + ' */\n', import('fs').read('web' / part))
endforeach
http_page = configure_file(input: 'page_text.hpp.in', output: 'page_text.hpp', configuration: {'page': page_text})
http_sources += files('page.cpp')
