member_sources += files('checkpoints.cpp', 'compaction.cpp', 'idle_compaction.cpp', 'retention.cpp', 'snapshots.cpp',
  'space.cpp')
