encoding_sources = files('call_json.cpp', 'encoding.cpp', 'function_json.cpp', 'keys.cpp', 'text.cpp', 'type_tree.cpp',
  'meaning.cpp', 'type_notes.cpp', 'typed_errors.cpp', 'typed_json.cpp', 'typed_value.cpp', 'value.cpp',
  'decimal.cpp', 'json_view.cpp', 'scalar.cpp', 'time_text.cpp', 'uuid.cpp', 'case_folding.cpp', 'runtime_types.cpp',
  'web_text.cpp', 'error_types.cpp', 'lost_field.cpp', 'type_info.cpp', 'value_parts.cpp', 'type_mapping.cpp',
  'mapped_values.cpp', 'call_mapping.cpp', 'signature.cpp')
encoding_lib = static_library('encoding', encoding_sources, override_options: large_units[encoding_sources.length()],
  dependencies: [base_dep, json_dep, msgpack_dep, openssl_dep])
encoding_dep = declare_dependency(link_with: encoding_lib, dependencies: [base_dep, json_dep])
flotilla_parts += encoding_lib
