state_sources += files('batch.cpp', 'call_monitor.cpp',
  'command_trace.cpp', 'features.cpp', 'feed.cpp', 'hints.cpp', 'jobs.cpp', 'leases.cpp', 'topics.cpp', 'recorded_changes.cpp', 'observed_commands.cpp', 'pending.cpp', 'redo.cpp',
  'redo_log.cpp', 'state_machine.cpp', 'timer_admin.cpp', 'call_stats.cpp')
