cli_sources += files('cluster_file.cpp', 'config_file.cpp', 'log_output.cpp', 'secret.cpp', 'serve.cpp', 'service_manager.cpp', 'settings.cpp')
