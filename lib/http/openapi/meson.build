http_api = configure_file(input: 'openapi_text.hpp.in', output: 'openapi_text.hpp',
  configuration: {'openapi': import('fs').read('openapi.json')})
http_sources += files('descriptions.cpp', 'openapi.cpp', 'type_schema.cpp')
