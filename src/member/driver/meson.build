member_sources += files('context.cpp', 'core_options.cpp', 'driver.cpp', 'log_upkeep.cpp', 'log_writer.cpp')
