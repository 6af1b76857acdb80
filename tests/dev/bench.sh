# shellcheck shell=bash disable=SC2154
# usage: ./dev bench [--quick] [FLAG...]
#        ./dev bench NAME [ARGUMENT...]
#
# Without arguments, it measures all figures of the manual: the same work on Flotilla, etcd, Redis, dqlite and LMDB, and then the
# benchmarks that the manual names. This takes about 100 minutes. It installs these databases and starts them on this machine only.
# With flags, it runs only the first part. --quick takes 5 minutes, and `tests/bench/compare.py --help` lists the other flags.
# docs/performance.md explains the results.
#
#   domain        Compare the default options with etcd, Redis, RocksDB and SQLite: remote puts, SET, random puts, TPC-C, request
#                 ids, a ledger, and scans. This takes about 8 minutes. `./dev bench domain --help` lists further rows and flags.
#   transfers     Compare transfers from C++, TypeScript, Python and plain HTTP with Tarantool, Valkey and PostgreSQL. It also
#                 measures a scan in Python, backups and live updates. This takes about 25 minutes. It needs micromamba,
#                 and a system with the package tarantool, which Debian 14 lacks.
#                 Flags: --rounds, --seconds (of a measurement), --only, --uniform, --directory.
#   distance      Count the round trips of a call with three and five voters, 20 ms apart, and those of etcd. Argument: the
#                 seconds per row.
#   tpcc          Run the workload of examples/tpcc on SQLite, on hand-made indexes and on declared ones, for about three
#                 minutes. Flags: --rounds, --milliseconds (of a round), --warehouses, --items, --customers, --directory.
#                 With `--compare references`, measure what its foreign keys cost.
#   background    Measure calls beside a job, the processor time for 100,000 leases next to etcd's, and a watch through 100 killed
#                 members. This takes about ten minutes. Arguments: any of jobs, leases and watch.
#   cascade       Time cascades that remove 10,000 and 100,000 rows. This takes about half a minute.
#   verification  Time the first start of a new build with 1 and 10 million rows, and a further start. This takes about
#                 three minutes and 3 GB of disk. Flags: --rows (of the smaller size), --rounds, --directory.
#   cliffs        Measure counts in queries and commands, 10,000 live queries, request ids, a queue among puts, and
#                 large values in a fragmented file. This takes under four minutes. Flags: --rounds, --only, --directory.
#   sql           Compare SQL statements with SQLite on its own tables. `--memory 600000` measures memory at ten times the rows.
#   queries       Compare a query of one row with a GET and with an application's route, and measure what 1,000 live queries
#                 cost commands. This takes 90 seconds, or 30 with `--only routes`. Further flags: --rounds,
#                 --seconds (of a measurement), --connections, --live, --directory.
#   transactions  Compare transfers as transactions and as commands, in C++ and from Python. This takes a minute. Flags:
#                 --rounds, --milliseconds (of a round), --callers, --directory.
#   browser       Compare 300 calls of the TypeScript client with plain fetch(), in Chromium with a round trip of 150 ms.
#   import        Compare an import of a million rows with batched puts. Argument: the number of rounds.
#   typed_files   Compare a CSV import and export of a million typed rows with the sqlite3 shell. Argument: the number of rounds.
#   journal       Measure the journal, the background check and a restore. Argument: the number of rounds.
#   footprint     Measure what a small program pays: compile time, size, disk, and idle memory and processor time.
#   compile       Compare the time to compile a source with that of the previous release. Arguments: the sources.
#   accept        Compare the rate of new loopback connections with that of the previous release, in the preset quick.
#   allocations   Count allocations per log entry. --stacks says where they happen.
#   watchers      Let 1,000 watchers follow 10,000 changes per second over HTTP, and kill the leader.
#                 Arguments: the number of watchers, and the changes per second.

peer_packages=(etcd-server libdqlite-dev libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc python3 redis-server)
domain_packages=(librocksdb-dev python3)
queries_packages=(wrk)
transfers_packages=(wrk)
typed_files_packages=(sqlite3 time)

cli=src/cli/flotilla
compare=(tests/bench/compare.py --bin build/release/tests/bench)
# The benchmarks that are one program in tests/bench. If a second word follows, that target is its first argument.
declare -A programs=(
  [allocations]=allocations [cascade]=cascade [cliffs]=cliffs/cliffs [distance]=distance [queries]=queries [sql]=sql
  [tpcc]=tpcc/contest [import]="import $cli" [journal]="journal $cli" [typed_files]="typed_files $cli" [verification]=verification
  [transactions]=transactions
)

bench_program() {
  local -a targets
  read -r -a targets <<<"tests/bench/${programs[$1]}"
  [ "$1" != distance ] || install_servers etcd-server
  [ "$1" != queries ] || install_missing "${queries_packages[@]}"
  [ "$1" != typed_files ] || install_missing "${typed_files_packages[@]}"
  build release "${targets[@]}" && exec "${targets[@]/#/build/release/}" "${@:2}"
}

build_peers() {
  install_servers "${peer_packages[@]}" && configure release && meson configure build/release -Dbench_peers=true &&
    build release tests/bench/{distance,records,{flotilla,etcd,redis,dqlite,lmdb}_worker}
}

bench_domain() {
  install_missing "${domain_packages[@]}"
  install_servers etcd-server "${redis_packages[@]}" &&
    build release $cli tests/bench/domain/on_{flotilla,remote,ledger,index,tpcc,lmdb,rocksdb} &&
    exec python3 -B tests/bench/domain/rows.py --build build/release "$@"
}

bench_browser() {
  install_missing chromium
  install_node_modules tests/page && build release $cli examples/auction &&
    FLOTILLA_PROGRAM=$PWD/build/release/$cli AUCTION=$PWD/build/release/examples/auction exec node tests/page/bench.mjs
}

bench_background() {
  install_servers etcd-server etcd-client &&
    build release tests/bench/background && exec tests/bench/background.py build/release/tests/bench/background "$@"
}

bench_transfers() {
  local peers=build/peers
  [ -x $peers/bin/valkey-server ] || micromamba create --quiet --yes --prefix "$PWD/$peers" --override-channels \
    --channel conda-forge postgresql python redis-py valkey-server </dev/null || die "this needs micromamba"
  install_servers tarantool "${transfers_packages[@]}" && install_node_modules tests/bench/transfers &&
    build release tests/bench/transfers/bank packaging/libflotilla-c.so.1 &&
    PYTHONPATH=$PWD/lib/python FLOTILLA_LIBRARY=$PWD/build/release/packaging/libflotilla-c.so.1 exec python3 -B \
      tests/bench/transfers/race.py --bank build/release/tests/bench/transfers/bank --peers "$PWD/$peers/bin" "$@"
}

bench_accept() {
  local commit
  commit=$(git rev-parse "$(awk 'END { print $2 }' tests/release/commits.txt)")
  install_missing "${queries_packages[@]}"
  build quick $cli && build_revision "$commit" && exec python3 -B tests/bench/accept.py {"build/upgrade/$commit/",}build/quick/$cli
}

bench_watchers() {
  build release $cli tests/http/test_watchers &&
    FLOTILLA_PROGRAM=$PWD/build/release/$cli WATCHERS=${1:-1000} CHANGES_PER_SECOND=${2:-10000} SECONDS_LONG=20 \
      exec build/release/tests/http/test_watchers
}

# A benchmark that fails does not keep the others from running.
bench_manual() {
  local words status=0
  for words in '--rounds 3' 'domain --rows all' transfers 'tpcc --rounds 5 --milliseconds 1000' \
    'tpcc --compare references --rounds 5 --milliseconds 1000' background cascade verification transactions cliffs sql 'sql --memory 600000' \
    'queries --rounds 5' browser import typed_files journal; do
    say "== bench $words"
    # shellcheck disable=SC2086  # several words
    ./dev bench $words || status=1
  done
  return $status
}

install_missing "${library_packages[@]}"
case ${1:-} in
  '') bench_manual ;;
  -*) build_peers && exec "${compare[@]}" "$@" ;;
  accept | background | browser | domain | transfers | watchers) "bench_$1" "${@:2}" ;;
  compile) exec tests/bench/compile_time.py "${@:2}" ;;
  footprint) build release packaging/libflotilla-c.so.1 && exec tests/install/footprint.py build/release ;;
  *)
    [ -n "${programs[$1]:-}" ] || die "there is no benchmark \"$1\"" "./dev bench --help lists them"
    bench_program "$@"
    ;;
esac
