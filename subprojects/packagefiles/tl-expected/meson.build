project('tl-expected', 'cpp', version: '1.0.0', license: 'CC0-1.0')
tl_expected_dep = declare_dependency(include_directories: include_directories('include'))
install_headers('include/tl/expected.hpp', subdir: 'tl')  # Flotilla's public headers include it
