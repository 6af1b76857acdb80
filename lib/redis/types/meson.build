redis_sources += files('bits.cpp', 'dumps.cpp', 'geo.cpp', 'globe.cpp', 'hashes.cpp', 'hyperloglog.cpp', 'keyless.cpp',
  'keys.cpp', 'lists.cpp', 'payload.cpp', 'scans.cpp', 'sets.cpp', 'sort.cpp', 'sorted_set_ranges.cpp',
  'sorted_set_unions.cpp', 'sorted_sets.cpp', 'stored_stream.cpp', 'stream_groups.cpp', 'stream_id.cpp',
  'stream_info.cpp', 'stream_payload.cpp', 'stream_reads.cpp', 'streams.cpp', 'string_edits.cpp', 'strings.cpp')
