state_sources += files('batch.cpp', 'command_trace.cpp', 'feed.cpp', 'observed_commands.cpp', 'state_machine.cpp')
