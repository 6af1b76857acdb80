# ./dev bench micro
if get_option('bench_micro')
  executable('micro', 'micro.cpp', 'codec_bench.cpp', 'core_bench.cpp', 'executor_bench.cpp', 'log_bench.cpp', 'net_bench.cpp',
    'read_bench.cpp', 'simulation_bench.cpp', 'store_bench.cpp',
    include_directories: include_directories('..'),
    dependencies: [flotilla_testing_dep, db_dep, lmdb_dep, dependency('benchmark', include_type: 'system')])
endif

# ./dev bench allocations. Sanitizers replace operator new themselves.
if get_option('b_sanitize') == 'none'
  allocation_counter = declare_dependency(sources: 'allocation_counter.cpp', dependencies: fmt_dep,
    include_directories: include_directories('..'))
  executable('allocations', 'allocations.cpp', override_options: 'unity=off', dependencies: [standard_dep, allocation_counter])
  test('allocations',
    executable('test_allocations', 'allocations_test.cpp', override_options: 'unity=off', dependencies: [standard_dep, allocation_counter, test_dep]),
    suite: 'process', timeout: 60)
endif
