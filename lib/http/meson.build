# The status page is served as one file: its style sheet and its scripts replace the comments that name them.
page_text = import('fs').read('page.html')
foreach part : ['page.css', 'page_json.js', 'page_requests.js', 'page.js', 'page_tables.js', 'page_queries.js']
  page_text = page_text.replace('/* ' + part + ' */\n', import('fs').read(part))
endforeach
http_page = configure_file(input: 'page_text.hpp.in', output: 'page_text.hpp', configuration: {'page': page_text})
http_api = configure_file(input: 'openapi_text.hpp.in', output: 'openapi_text.hpp',
  configuration: {'openapi': import('fs').read('openapi.json')})
http_sources = files('admission.cpp', 'backup.cpp', 'batch.cpp', 'call_json.cpp', 'commands.cpp', 'exchange.cpp',
  'events.cpp', 'live_queries.cpp', 'origins.cpp', 'queries.cpp', 'routes.cpp',
  'input.cpp', 'members.cpp', 'operations.cpp', 'page.cpp', 'recorded.cpp', 'rows.cpp', 'server.cpp', 'tables.cpp', 'text.cpp',
  'typed_errors.cpp',  'typed_rows.cpp', 'value.cpp', 'watch.cpp')
http_sources += files('consumer_json.cpp', 'consumers.cpp', 'descriptions.cpp', 'function_json.cpp', 'openapi.cpp', 'type_schema.cpp', 'typed_value.cpp')
http_lib = static_library('http', http_sources, http_api, http_page, override_options: small_units[http_sources.length()],
  include_directories: [flotilla_include, lib_include], dependencies: [expected_dep, fmt_dep, boost_dep, json_dep],
  cpp_args: outer_args + coroutine_args)
