#!/usr/bin/env python3
"""Compares Flotilla, with and without a write buffer, with release 1.0.0 and with the strongest peer for each work.

The contenders of a row take turns, in alternating order. docs/performance.md has the method.
"""
import argparse
import contextlib
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from contenders import Figures, RedisServer, Work, Worker, free_ports, memory_limit

SMALL = 100_000
T = TypeVar('T')


def spread(values: list[float]) -> str:
    return f'{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})'


class Row(contextlib.ExitStack):
    """Owns the contenders of one row, and their directories."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options
        self.memory_bytes = 0

    def directory(self) -> Path:
        return Path(self.enter_context(tempfile.TemporaryDirectory('', 'flotilla-bench-', self.options.directory)))

    def ready(self, worker: Worker) -> Worker:
        self.callback(worker.close)
        worker.settle()
        return worker

    def worker(self, program: Path | str, *words: object) -> Worker:
        directory = self.directory()
        limit = self.enter_context(memory_limit(directory.name, self.memory_bytes)) if self.memory_bytes else []
        command = [*limit, self.options.build / 'examples/bench/domain' / program, directory, *words]
        return self.ready(Worker([str(word) for word in command], directory, stays_cached=not limit))

    def flotilla(self, name: str, keys: int, members: int = 1) -> Worker:
        addresses = [f'127.0.0.1:{port}' for port in free_ports(members) if members > 1]
        program = self.options.release / 'on_flotilla' if name == '1.0.0' else 'on_flotilla'
        return self.worker(program, keys, self.options.buffer * {'buffer': 1, 'buffer x 4': 4}.get(name, 0), *addresses)

    def ours(self, keys: int, members: int = 1) -> dict[str, Worker]:
        return {name: self.flotilla(name, keys, members) for name in ('1.0.0', 'direct', 'buffer')}

    def redis(self, name: str) -> Worker:
        port, = free_ports(1)
        build = self.options.release if name == '1.0.0' else self.options.build
        command = [str(build / 'src/cli/flotilla'), 'serve', 'data', '--listen', f'127.0.0.1:{port}', '--redis']
        if name == 'buffer':
            command += ['--write-buffer', str(self.options.buffer)]
        if name == 'Redis':
            command = ['redis-server', '--bind', '127.0.0.1', '--port', str(port), '--save', '', '--logfile', 'log',
                       '--appendonly', 'yes', '--appendfsync', 'always']
        return self.ready(RedisServer(command, self.directory(), port))

    def turns(self, title: str, contenders: dict[str, T], measure: Callable[[T], Figures]) -> None:
        """Prints medians, and the ratios to the first contender within the rounds."""
        rounds: dict[str, list[Figures]] = {name: [] for name in contenders}
        for number in range(self.options.rounds):
            for name in reversed(contenders) if number % 2 else contenders:
                rounds[name].append(measure(contenders[name]))
        print(f'\n{title}\n{"":12} {"per second":>12} {"processor us":>13} {"disk bytes":>11}   ratio of the rates')
        for name, own in rounds.items():
            ratios = [one.rate / peer.rate for one, peer in zip(own, next(iter(rounds.values())))]
            print(f'{name:12} {statistics.median(one.rate for one in own):12,.0f} '
                  f'{statistics.median(one.processor_us for one in own):13.2f} '
                  f'{statistics.median(one.disk_bytes for one in own):11,.0f}   {spread(ratios)}', flush=True)

    def compare(self, title: str, work: Work, workers: dict[str, Worker]) -> None:
        self.turns(title, workers, lambda worker: worker.measure(work))

    def compare_reads(self, title: str, work: str, workers: dict[str, Worker]) -> None:
        def measure(worker: Worker) -> Figures:
            worker.run(Work('ten_puts', 64, 0.2, 0))
            return worker.measure(Work(work, 1, 0.5, 0.5))
        self.turns(f'{title}, right after puts', {name: workers[name] for name in ('direct', 'buffer')}, measure)


def large(row: Row) -> None:
    keys = row.options.keys
    workers = {'RocksDB': row.worker('on_rocksdb', keys), **row.ours(keys)}
    workers['buffer x 4'] = row.flotilla('buffer x 4', keys)
    # The warm-up fills the first buffer, so that flushes run all through the measured time.
    works = {'RocksDB': Work('put', 256, 5, 3), 'buffer': Work('put', 256, 8, 3),
             'buffer x 4': Work('put', 256, 12, 11)}
    turns = {name: (worker, works.get(name, Work('put', 256, 4, 3))) for name, worker in workers.items()}
    row.turns(f'random puts, {keys:,} keys, 256 in flight', turns, lambda turn: turn[0].measure(turn[1]))
    row.compare_reads(f'point reads, {keys:,} keys', 'get', workers)
    seconds = []
    for number in range(row.options.rounds):
        workers['buffer'].run(Work('put', 256, 3 + 1.3 * number, 0))
        seconds.append(workers['buffer'].restart_seconds())
    print(f'\nseconds from kill -9 to the next command, with the buffer: {spread(seconds)}')


def uncached(row: Row) -> None:
    keys = row.options.keys
    row.memory_bytes = max(keys * 64, 8 * row.options.buffer)
    title = f'random puts, {keys:,} keys, {row.memory_bytes >> 20} MiB for the process and its page cache'
    try:
        workers = {'RocksDB': row.worker('on_rocksdb', keys), **row.ours(keys)}
    except OSError as error:
        return print(f'\n{title}: left out, because it needs a control group: {error}')
    row.compare(title, Work('put', 256, 2, 0.5), workers)


def ledger(row: Row) -> None:
    def measure(name: str) -> Figures:
        with Row(row.options) as own:
            figures = own.flotilla(name, 0).measure(Work('ledger', 2, -1, 0))
        return figures
    row.turns('2 million transfers of a new ledger, 2 batches of 8,189 in flight',
              {name: name for name in ('1.0.0', 'direct', 'buffer')}, measure)


def small(row: Row) -> None:
    ours = row.ours(SMALL)
    row.compare('scans of 100 rows', Work('scan', 1, 0.4, 0.1), {'LMDB': row.worker('on_lmdb', SMALL), **ours})
    row.compare('ten puts in one command, 64 in flight', Work('ten_puts', 64), {'Redis': row.redis('Redis'), **ours})
    row.turns('puts without a buffer, 256 in flight',
              {'none fail': Work('put', 256), '10 % fail': Work('failing', 256)}, ours['direct'].measure)
    row.turns('puts without a buffer, 64 in flight',
              {'callbacks': Work('put', 64), 'db.call()': Work('threads', 64)}, ours['direct'].measure)
    row.compare_reads(f'point reads, {SMALL:,} keys', 'get', ours)
    row.compare_reads('scans of 100 rows', 'scan', ours)


def redis(row: Row) -> None:
    row.compare('SET, 50 clients with pipelines of 16', Work('pipelined', 50),
                {name: row.redis(name) for name in ('Redis', '1.0.0', 'direct', 'buffer')})


def three(row: Row) -> None:
    ours = row.ours(10 * SMALL, 3)
    row.compare(f'three members: random puts, {10 * SMALL:,} keys, 256 in flight', Work('put', 256, 1.5, 0.5), ours)
    row.compare('three members: ten puts in one command, 64 in flight', Work('ten_puts', 64, 1.5, 0.5), ours)


def tpcc(row: Row) -> None:
    print('\nTPC-C', flush=True)
    subprocess.check_call([row.options.build / 'examples/bench/tpcc/contest', '--rounds', str(row.options.rounds),
                           '--milliseconds', '1500', '--directory', row.options.directory])


def main() -> None:
    rows = {row.__name__: row for row in (large, ledger, small, tpcc, redis, three, uncached)}
    parser = argparse.ArgumentParser('./dev bench domain', description=__doc__)
    parser.add_argument('--rows', nargs='+', choices=rows, default=list(rows))
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--keys', type=int, default=10_000_000, help='of the large database')
    parser.add_argument('--buffer', type=int, default=64 << 20, help='Options::write_buffer_bytes')
    parser.add_argument('--directory', default=tempfile.gettempdir(), help='selects the disk, which needs 25 GB')
    for build in ('--build', '--release'):
        parser.add_argument(build, type=lambda path: Path(path).resolve(), required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    for name in options.rows:
        with Row(options) as row:
            rows[name](row)


if __name__ == '__main__':
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    main()
