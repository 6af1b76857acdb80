# Only ./dev bench builds the benchmarks. docs/performance.md has their methods and figures.

# Sanitizers replace operator new themselves.
if get_option('b_sanitize') == 'none'
  allocation_counter = declare_dependency(sources: 'allocation_counter.cpp', dependencies: fmt_dep,
    include_directories: include_directories('..'))
  executable('allocations', 'allocations.cpp', override_options: 'unity=off', dependencies: [standard_dep, allocation_counter],
    build_by_default: false)
  test('allocations',
    executable('test_allocations', 'allocations_test.cpp', override_options: 'unity=off', dependencies: [standard_dep, allocation_counter, test_dep]),
    suite: 'process', timeout: 60)
endif

# The others use parts of the examples.
if not get_option('examples')
  subdir_done()
endif
bench = {'include_directories': include_directories('.', '../../examples'), 'build_by_default': false}

foreach name : ['background', 'cascade', 'distance', 'import', 'journal', 'queries', 'transactions', 'verification']
  executable(name, name + '.cpp', dependencies: flotilla_dep, kwargs: bench)
endforeach
executable('sql', 'sql.cpp', dependencies: [flotilla_dep, sqlite_dep], kwargs: bench)
executable('typed_files', 'typed_files.cpp', link_with: rows_lib, dependencies: flotilla_dep, kwargs: bench)
subdir('cliffs')
subdir('tpcc')
subdir('domain')
subdir('transfers')

# Workers of compare.py, which run the same workloads on Flotilla and other databases.
workload = static_library('workload', 'workload.cpp', dependencies: fmt_dep, kwargs: bench)
executable('records', 'records.cpp', dependencies: catalog_dep, kwargs: bench)
executable('flotilla_worker', 'flotilla_worker.cpp', link_with: workload, dependencies: flotilla_dep, kwargs: bench)
if get_option('bench_peers')
  executable('lmdb_worker', 'lmdb_worker.cpp', link_with: workload, dependencies: [fmt_dep, lmdb_dep, threads_dep], kwargs: bench)
  executable('redis_worker', 'redis_worker.cpp', link_with: workload, dependencies: [fmt_dep, boost_dep, threads_dep], kwargs: bench)
  executable('dqlite_worker', 'dqlite_worker.cpp', link_with: workload,
    dependencies: [fmt_dep, threads_dep, dependency('dqlite', include_type: 'system')], kwargs: bench)
  etcd_sources = custom_target('etcd_sources',
    input: 'etcd.proto',
    output: ['etcd.pb.cc', 'etcd.pb.h', 'etcd.grpc.pb.cc', 'etcd.grpc.pb.h'],
    command: [find_program('protoc'), '-I', '@CURRENT_SOURCE_DIR@', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
              '--plugin=protoc-gen-grpc=' + find_program('grpc_cpp_plugin').full_path(), '@INPUT@'])
  grpc_dep = declare_dependency(dependencies: [dependency('grpc++', include_type: 'system'),
    dependency('protobuf', include_type: 'system')])
  # Generated code may have warnings.
  etcd_protocol = static_library('etcd_protocol', etcd_sources, dependencies: grpc_dep,
    override_options: ['warning_level=0', 'werror=false'], cpp_args: '-w', kwargs: bench)
  executable('etcd_worker', 'etcd_worker.cpp', etcd_sources[1], etcd_sources[3], link_with: [workload, etcd_protocol],
    cpp_args: '-Wno-cpp',  # Abseil includes <ciso646>, about which the standard library warns
    dependencies: [fmt_dep, grpc_dep], kwargs: bench)
endif
