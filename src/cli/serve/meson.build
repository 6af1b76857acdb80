cli_sources += files('config_file.cpp', 'secret.cpp', 'serve.cpp', 'settings.cpp')
