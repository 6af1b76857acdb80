add_languages('c', native: false)
c_test = executable('test_c', 'c_test.c', dependencies: flotilla_c_dep, link_language: 'cpp',
  override_options: ['c_std=c99', 'unity=off'])
test('c', find_program('sh'), args: ['-c', 'made=$(mktemp -d); trap "rm -r $made" EXIT; "$0" "$made/data"', c_test],
  suite: ['unit', 'threads'])
test('c_abi', find_program('abi.py'), suite: 'style')
