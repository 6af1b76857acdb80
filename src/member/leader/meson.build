member_sources += files('arbiter.cpp', 'auto_migration.cpp', 'command_sets.cpp', 'fitness.cpp', 'join_requests.cpp', 'leadership.cpp', 'leading.cpp',
  'log_clock.cpp', 'membership.cpp', 'placement.cpp', 'program_rollout.cpp', 'silent_voters.cpp', 'timekeeper.cpp', 'timers.cpp')
