cli_sources += files('config_file.cpp', 'member_output.cpp', 'secret.cpp', 'serve.cpp')
