member_sources += files('checkpoints.cpp', 'compaction.cpp', 'retention.cpp', 'snapshots.cpp', 'space.cpp',
  'storage.cpp')
