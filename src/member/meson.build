member_sources = files('absent_members.cpp', 'agreement.cpp', 'announcer.cpp', 'applier.cpp', 'apply_queue.cpp',
  'assembly.cpp', 'calls.cpp', 'changes.cpp', 'checkpoints.cpp', 'cluster_search.cpp', 'command_sets.cpp',
  'compaction.cpp', 'context.cpp', 'conversion.cpp', 'core_options.cpp', 'directory_lock.cpp', 'doctor.cpp',
  'driver.cpp', 'fork.cpp', 'formation.cpp', 'formation_guard.cpp', 'healing.cpp', 'history.cpp', 'identity.cpp',
  'idle_compaction.cpp', 'inherited_files.cpp', 'interruption.cpp', 'join_requests.cpp', 'leadership.cpp',
  'log_clock.cpp', 'log_upkeep.cpp', 'log_writer.cpp', 'lost_files.cpp', 'member.cpp', 'membership.cpp',
  'other_databases.cpp', 'proposals.cpp', 'reads.cpp', 'recently.cpp', 'recover.cpp', 'replay.cpp', 'requests.cpp',
  'restore.cpp', 'retention.cpp', 'runs.cpp', 'salvage.cpp', 'silent_voters.cpp', 'skip.cpp', 'skipped_file.cpp',
  'snapshots.cpp', 'space.cpp', 'space_watch.cpp', 'start.cpp', 'status_board.cpp', 'subscriber.cpp',
  'subscriber_index.cpp', 'subscriptions.cpp', 'timekeeper.cpp', 'timers.cpp', 'unfinished.cpp')
member_lib = static_library('member', member_sources, override_options: large_units[member_sources.length()],
  dependencies: [convert_dep, log_dep, services_dep])
member_dep = declare_dependency(link_with: member_lib, dependencies: [convert_dep, log_dep, services_dep])
flotilla_parts += member_lib
