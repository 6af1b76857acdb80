bench_restart = executable('restart', 'restart.cpp', dependencies: standard_dep)
bench_checkpoints = executable('checkpoints', 'checkpoints.cpp', dependencies: standard_dep)
executable('distance', 'distance.cpp', dependencies: standard_dep)
executable('timers', 'timers.cpp', dependencies: standard_dep)
executable('import', 'import.cpp', dependencies: standard_dep)
executable('typed_files', 'typed_files.cpp', link_with: rows_lib, dependencies: standard_dep)
executable('journal', 'journal.cpp', dependencies: standard_dep)
executable('port', 'port.cpp', dependencies: [standard_dep, asio_dep])
executable('index', 'index.cpp', include_directories: include_directories('..'), dependencies: [flotilla_dep, fmt_dep])
executable('cascade', 'cascade.cpp', include_directories: include_directories('..'), dependencies: [flotilla_dep, fmt_dep])
executable('queries', 'queries.cpp', include_directories: include_directories('..'), dependencies: flotilla_dep)
executable('sql', 'sql.cpp', dependencies: [flotilla_dep, sqlite_dep], build_by_default: false)
subdir('cliffs')
subdir('tpcc')
subdir('domain')

# Workers of compare.py, which run the same workloads on Flotilla and other databases.
workload = static_library('workload', 'workload.cpp', dependencies: fmt_dep)
executable('machine', 'machine.cpp', dependencies: [fmt_dep, threads_dep])
executable('records', 'records.cpp', dependencies: catalog_dep)
executable('null_worker', 'null_worker.cpp', link_with: workload, dependencies: fmt_dep)
executable('flotilla_worker', 'flotilla_worker.cpp', link_with: workload, dependencies: standard_dep)
if get_option('bench_peers')
  executable('lmdb_worker', 'lmdb_worker.cpp', link_with: workload, dependencies: [fmt_dep, lmdb_dep, threads_dep])
  executable('redis_worker', 'redis_worker.cpp', link_with: workload,
    dependencies: [fmt_dep, boost_dep, threads_dep])
  executable('dqlite_worker', 'dqlite_worker.cpp', link_with: workload,
    dependencies: [fmt_dep, threads_dep, dependency('dqlite', include_type: 'system')])
  etcd_sources = custom_target('etcd_sources',
    input: 'etcd.proto',
    output: ['etcd.pb.cc', 'etcd.pb.h', 'etcd.grpc.pb.cc', 'etcd.grpc.pb.h'],
    command: [find_program('protoc'), '-I', '@CURRENT_SOURCE_DIR@', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
              '--plugin=protoc-gen-grpc=' + find_program('grpc_cpp_plugin').full_path(), '@INPUT@'])
  grpc_dep = declare_dependency(dependencies: [dependency('grpc++', include_type: 'system'),
    dependency('protobuf', include_type: 'system')])
  # Generated code may have warnings.
  etcd_protocol = static_library('etcd_protocol', etcd_sources, dependencies: grpc_dep,
    override_options: ['warning_level=0', 'werror=false'], cpp_args: '-w')
  executable('etcd_worker', 'etcd_worker.cpp', etcd_sources[1], etcd_sources[3], link_with: [workload, etcd_protocol],
    dependencies: [fmt_dep, grpc_dep])
endif
