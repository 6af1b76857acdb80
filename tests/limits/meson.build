# The table "Sizes" of docs/limits.md, at each limit and just beyond it. The suite `limits` is an extended check: it needs an
# optimised build without sanitizers, and several gigabytes of memory and disk space.
test('limits_listed', find_program('listed.sh'), suite: 'style')
limits_tests = executable('test_limits', 'capacity_test.cpp', 'sizes_test.cpp', 'transactions_test.cpp', 'writes_test.cpp',
  link_with: standard_lib, include_directories: lib_include, dependencies: [db_dep, test_dep], build_by_default: false)
test('limits_sizes', limits_tests, args: '--test-suite=limits.sizes', suite: ['limits', 'extended'], timeout: 600, verbose: true)
test('limits_capacity', limits_tests, args: '--test-suite=limits.capacity', suite: ['limits', 'extended'], timeout: 600, verbose: true,
  is_parallel: false)

# Each test inserts, replaces and deletes at the limit. Exceeding the limit takes as long as reaching it, so each does that with
# one operation. A command outgrows a write buffer of 64 MiB, and fits into one of 2,048 MiB.
# Commands can run on more than one thread. With an arena for each, the cap would also count what the others have freed.
foreach words : [
  # rows    table         order        buffer  beyond
  ['small', 'plain',      'ascending', '0',    'insert'],
  ['small', 'plain',      'ascending', '64',   'delete'],
  ['small', 'plain',      'scattered', '0',    'replace'],
  ['small', 'plain',      'scattered', '2048', 'insert'],
  ['large', 'plain',      'ascending', '0',    'replace'],
  ['large', 'plain',      'ascending', '2048', 'replace'],
  ['large', 'plain',      'scattered', '0',    'delete'],
  ['large', 'plain',      'scattered', '64',   'insert'],
  ['small', 'duplicates', 'ascending', '0',    'replace'],
  ['small', 'duplicates', 'scattered', '2048', 'delete'],
  ['large', 'duplicates', 'ascending', '64',   'insert'],
  ['large', 'duplicates', 'scattered', '0',    'delete'],
  ['huge',  'plain',      'scattered', '0',    'insert'],
]
  test('_'.join('limits_writes', words[0], words[1], words[2], words[3]), limits_tests, args: '--test-suite=limits.writes',
    env: {'FLOTILLA_WRITES': ' '.join(words), 'MALLOC_ARENA_MAX': '1'}, suite: ['limits', 'extended'], timeout: 1800,
    is_parallel: false)
endforeach
