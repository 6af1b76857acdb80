member_sources += files('context.cpp', 'driver.cpp', 'log_upkeep.cpp', 'log_writer.cpp', 'replication.cpp')
