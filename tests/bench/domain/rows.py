#!/usr/bin/env python3
"""Compares Flotilla, with its default options, with a system that is strong at each workload.

The contenders of a row take turns, in alternating order. Each does a fixed amount of work, and its time includes the
flush or checkpoint that ends it. docs/performance.md has the method.
"""
import argparse
import signal
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import servers
from contenders import Figures, Work, Worker, free_ports
from row import Program, Row, spread

SMALL = 100_000
COLD_MEMTABLE = 16 << 20


def on_three(program: Program) -> Program:
    return program.plus(cluster=','.join(f'127.0.0.1:{port}' for port in free_ports(3)))


def new_ledger(row: Row, program: Program, times: int = 1) -> Figures:
    return row.once(program, Work('ledger', times * row.options.transfers, 2))


def ledger(row: Row) -> None:
    ours = row.ours('on_ledger')
    row.turns(f'ledger: {row.options.transfers:,} transfers in batches of 8,189',
              {**(row.baseline(ours) or {'RocksDB': Program('on_rocksdb')}), 'Flotilla': ours},
              lambda one: new_ledger(row, one))


def ledger_three(row: Row) -> None:
    one = row.ours('on_ledger')
    row.turns('ledger, all members in one process', {'one': False, 'three': True},
              lambda is_three: new_ledger(row, on_three(one) if is_three else one))


def ledger_large(row: Row) -> None:
    row.turns('ledger, by number of transfers', {f'{times * row.options.transfers:,}': times for times in (1, 10)},
              lambda times: new_ledger(row, row.ours('on_ledger'), times))


def indexing(row: Row) -> Program:
    """The build must begin with the measurement, and not by itself when the member opens."""
    return row.ours('on_index', row.options.indexed).plus(auto_migrate='false')


def index(row: Row) -> None:
    rows = row.options.indexed
    filled = row.start({'SQLite': Program('on_index', rows).plus(on='sqlite'), 'Flotilla': indexing(row)})
    row.turns(f'index on {rows:,} rows', filled, lambda one: row.on_copy(one, Work('index', rows)))


def index_loaded(row: Row) -> None:
    rows = row.options.indexed
    filled = row.worker(indexing(row), True)
    # A shorter turn would spend a larger share on its last checkpoint.
    building = Work('visit_during_index', 0, 64)
    trial = row.on_copy(filled, building)
    alone = Work('visit', round(trial.rate * trial.seconds), 64)
    row.turns(f'updates, 64 in flight, while an index on {rows:,} rows is built at the default pace',
              {'no build': alone, 'building': building},
              lambda work: row.on_copy(filled, work, is_checked=work is not alone))


def aged(row: Row) -> dict[str, Worker]:
    """Random puts scatter the pages of a new file. A start neither checks nor preloads it, so it stays cold."""
    keys = row.options.keys
    cold = row.ours('on_flotilla', keys).plus(verify_bytes_max=0, preload='false', log_cache_bytes=4 << 20)
    peer = Program('on_rocksdb', keys).plus(write_buffer_bytes=COLD_MEMTABLE)
    workers = row.start({'RocksDB': peer, 'Flotilla': cold}, stays_cached=False)
    for worker in workers.values():
        worker.measure(Work('put', keys // 40, 256))
    return workers


def beyond_memory(row: Row, work: str) -> None:
    keys = row.options.keys
    memory = keys * (200 << 20) // 4_000_000  # their leaves take 500 MiB
    title = f'random {work}s, {keys:,} keys, 256 in flight, {memory >> 20} MiB for the process and its page cache'
    try:
        limit = row.memory_limit(memory)
    except OSError as error:
        return print(f'\n{title}: left out, because it needs a control group: {error}')
    row.turns(title, aged(row), lambda worker: worker.measure_cold(Work(work, 90_000, 256), limit))


def update(row: Row) -> None:
    beyond_memory(row, 'update')


def uncached(row: Row) -> None:
    beyond_memory(row, 'put')


def scan(row: Row) -> None:
    keys = row.options.keys
    row.turns(f'cold scan of {keys // 4:,} of {keys:,} rows', aged(row),
              lambda worker: worker.measure_cold(Work('long_scan', keys // 4), []))


def tpcc(row: Row) -> None:
    workers = row.start({'SQLite': Program('on_tpcc').plus(on='sqlite'), 'Flotilla': row.ours('on_tpcc')})
    count = row.options.transactions
    row.compare(f'TPC-C: {count:,} transactions, 64 in flight', Work('tpcc', count, 64), workers)
    for worker in workers.values():
        worker.run(Work('check'))


def compare_warm(row: Row, title: str, work: Work, workers: dict[str, Worker], warm_up: Work) -> None:
    for worker in workers.values():
        worker.measure(warm_up)
    row.compare(title, work, workers)


def against_etcd(row: Row, members: int, work: Work) -> None:
    workers = {'etcd': row.remote(SMALL, servers.Etcd(row.directory(), members)),
               'Flotilla': row.served(SMALL, members, 'client')}
    compare_warm(row, f'remote puts, {members} member{"s" * (members > 1)}, {work.in_flight} in flight', work, workers,
                 Work('put', SMALL // 2, 256))


def remote_three(row: Row) -> None:
    against_etcd(row, 3, Work('put', 150_000, 256))


def remote_one(row: Row) -> None:
    against_etcd(row, 1, Work('put', 6_000, 1))


def against_redis(row: Row, keys: int) -> None:
    workers = {'Redis': row.remote(keys, servers.Redis(row.directory())), 'Flotilla': row.served(keys, 1, 'redis')}
    compare_warm(row, f'SET, {keys:,} keys, 16 connections with pipelines of 16', Work('put', 700_000, 256), workers,
                 Work('ten_puts', keys // 5, 256))


def redis(row: Row) -> None:
    against_redis(row, SMALL)


def redis_large(row: Row) -> None:
    against_redis(row, 10 * SMALL)


def puts(row: Row) -> None:
    keys = row.options.keys
    workers = row.start({'RocksDB': Program('on_rocksdb', keys), 'Flotilla': row.ours('on_flotilla', keys)})
    row.compare(f'random puts, {keys:,} keys, 256 in flight', Work('put', keys // 4, 256), workers)


def ids(row: Row) -> None:
    ours = row.ours('on_flotilla', 1000)
    workers = row.start({**row.baseline(ours), 'no ids': ours, 'random ids': ours})
    works = {name: Work('put_with_id' if name == 'random ids' else 'put', 500_000, 256) for name in workers}
    for name, worker in workers.items():
        worker.measure(works[name])
    row.turns('puts with request ids, after 500,000 others, 1,000 keys, 256 in flight', {one: one for one in workers},
              lambda name: workers[name].measure(works[name]))


def writes(row: Row) -> None:
    ours = row.beside_baseline(row.ours('on_flotilla', SMALL))
    with Row(row.options) as own:
        three = own.start({name: on_three(one) for name, one in ours.items()})
        row.compare('embedded puts, 3 members, 1 in flight', Work('put', 4_000, 1), three)
        row.compare('embedded puts, 3 members, 256 in flight', Work('put', 250_000, 256), three)
    one = row.start(ours)
    row.compare('embedded puts, 1 member, 1 in flight', Work('put', 10_000, 1), one)
    row.compare('embedded puts, 1 member, 256 in flight', Work('put', 500_000, 256), one)
    row.compare('values of 16 KiB, 10,000 keys, 64 in flight', Work('put_large', 24_000, 64), one)
    row.compare('appended rows, 2,000 in a command, 4 in flight', Work('append', 2_000_000, 4),
                row.start(row.beside_baseline(row.ours('on_flotilla'))))


def after_burst(row: Row, title: str, work: Work, workers: dict[str, Worker]) -> None:
    def measure(worker: Worker) -> Figures:
        worker.run(Work('ten_puts', 10_000, 64))
        return worker.measure(work)
    row.turns(f'{title} right after 100,000 puts', workers, measure)


def scans(row: Row) -> None:
    workers = row.start(row.beside_baseline(row.ours('on_flotilla', SMALL)))
    row.compare('scans of 100 rows beside 10,000 puts per second', Work('scan_beside_puts', 600_000), workers)
    after_burst(row, 'scans of 100 rows', Work('scan', 100_000), workers)


def gets(row: Row) -> None:
    workers = row.start(row.beside_baseline(row.ours('on_flotilla', SMALL)))
    after_burst(row, 'point reads', Work('get', 600_000), workers)


def restart(row: Row) -> None:
    worker = row.worker(row.ours('on_flotilla', row.options.keys), True)
    seconds = []
    for number in range(row.options.rounds):
        worker.run(Work('put', 150_000 + 70_000 * number, 256))
        seconds.append(worker.restart_seconds())
    print(f'\nseconds from kill -9 under load to the next command, {row.options.keys:,} keys: {spread(seconds)}')


def small(row: Row) -> None:
    ours = row.worker(row.ours('on_flotilla', SMALL), True)
    row.compare('scans of 100 rows', Work('scan', 60_000),
                {'LMDB': row.worker(Program('on_lmdb', SMALL), True), 'Flotilla': ours})
    row.turns('puts, 256 in flight', {'none fail': 'put', '10 % fail': 'failing'},
              lambda work: ours.measure(Work(work, 80_000, 256)))
    row.turns('puts, 64 in flight', {'callbacks': 'put', 'db.call()': 'threads'},
              lambda work: ours.measure(Work(work, 50_000, 64)))


DEFAULTS = (remote_three, remote_one, redis, redis_large, puts, tpcc, ids, ledger, writes, scans)
OTHERS = (index, update, scan, ledger_three, ledger_large, index_loaded, uncached, gets, restart, small)


def main() -> None:
    def resolved(path: str) -> Path:
        return Path(path).resolve()

    def names(rows: tuple[Callable[[Row], None], ...]) -> str:
        return ', '.join(row.__name__ for row in rows)
    groups = {'defaults': DEFAULTS, 'all': DEFAULTS + OTHERS, **{row.__name__: (row,) for row in DEFAULTS + OTHERS}}
    parser = argparse.ArgumentParser('./dev bench domain', description=__doc__)
    parser.add_argument('--rows', nargs='+', choices=groups, default=['defaults'], metavar='ROW',
                        help=f'all, defaults (which are {names(DEFAULTS)}), or some of these and of {names(OTHERS)}')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--baseline', type=resolved, metavar='FOLDER',
                        help='has on_flotilla and on_ledger as built with another release. The rows ids, ledger, '
                             'writes, scans and gets then compare with these')
    parser.add_argument('--buffer', type=int, metavar='BYTES',
                        help='Options::write_buffer_bytes instead of the default, also for the baseline')
    parser.add_argument('--transfers', type=int, default=1_000_000, help='of the ledger')
    parser.add_argument('--indexed', type=int, default=2_000_000, help='rows of the table that gets an index')
    parser.add_argument('--transactions', type=int, default=30_000, help='in each round of TPC-C')
    parser.add_argument('--keys', type=int, default=4_000_000, help='for puts, update, scan, uncached and restart')
    parser.add_argument('--directory', default=tempfile.gettempdir(), help='selects the disk, which needs 15 GB')
    parser.add_argument('--build', type=resolved, required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    for run in (one for name in options.rows for one in groups[name]):
        with Row(options) as row:
            run(row)


if __name__ == '__main__':
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    main()
