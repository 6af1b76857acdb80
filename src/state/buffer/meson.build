state_sources += files('buffered_txn.cpp', 'flush.cpp', 'flush_room.cpp', 'empty_ranges.cpp', 'key_order.cpp', 'layer.cpp', 'merged_pairs.cpp',
  'policy.cpp', 'write_buffer.cpp')
