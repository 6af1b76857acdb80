engine_sources += files('buffered_txn.cpp', 'empty_ranges.cpp', 'flush.cpp', 'flush_room.cpp', 'key_order.cpp',
  'layer.cpp', 'merged_pairs.cpp', 'policy.cpp', 'write_buffer.cpp')
