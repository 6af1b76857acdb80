#!/usr/bin/env python3
"""Compares each interface with a peer, in alternating rounds. docs/performance.md#from-each-language has the method."""
import argparse
import collections
import json
import os
import re
import statistics
import subprocess
import time
from pathlib import Path

from servers import HERE, TOKEN, Flotilla, Postgres, Server, Tarantool, Valkey, output


def marked(server, *words):
    """Runs a caller that prints "begin", and later its figures. The server's time is that between the two."""
    with subprocess.Popen([*map(str, words)], stdout=subprocess.PIPE, text=True, cwd=server.folder) as caller:
        for line in caller.stdout:
            if line == 'begin\n':
                before = server.processor_seconds()
            elif line.startswith('{'):
                return json.loads(line) | {'server_s': server.processor_seconds() - before}
    raise RuntimeError(f'{words[:3]} has failed')


def cpp(work):
    return lambda server, zipf: marked(server, options.bank, work, server.address, zipf, options.seconds)


def node(work):
    return lambda server, zipf: marked(server, 'node', HERE / 'load.mjs', work, server.address, zipf, options.seconds,
                                       TOKEN)


def python(work):
    return lambda server, zipf: marked(server, options.peers / 'python', '-B', HERE / 'load.py', work, server.address,
                                       zipf, options.seconds, TOKEN)


def wrk(server, zipf):
    figures = marked(server, 'wrk', '-t1', '-c160', f'-d{options.seconds}', '-s', HERE / 'wrk.lua',
                     f'http://{server.address}', '--', zipf, TOKEN)
    assert figures['failed'] == 0
    return figures


def timed(server, work):
    """`work` returns how much it has done."""
    before, mine, begun = server.processor_seconds(), sum(os.times()[2:4]), time.perf_counter()
    return {'done': work(), 'seconds': time.perf_counter() - begun, 'client_s': sum(os.times()[2:4]) - mine,
            'server_s': server.processor_seconds() - before}


def pgbench(server, zipf):
    """Each call is a transaction of its own, and 40 of them share a pipeline."""
    draw = f'random_zipfian(0, 99999, {zipf})' if zipf else 'random(0, 99999)'
    call = (f'\\set a {draw}\n\\set b {draw}\n\\set b CASE WHEN :a = :b THEN (:a + 1) % 100000 ELSE :b END\n'
            'CALL transfer(:a, :b, 1);\n')
    script = server.folder / 'script'
    script.write_text('\\startpipeline\n' + '\\syncpipeline\n'.join([call] * 40) + '\\endpipeline\n')
    words = [options.peers / 'pgbench', *server.flags, '-n', '-M', 'prepared', '-c', 4, '-T', options.seconds,
             '-f', script]
    return timed(server, lambda: 40 * int(re.search(r'actually processed: (\d+)', output(*words, 'postgres'))[1]))


def backup(megabytes, is_copy):
    def run(server, _):
        source, target = server.folder / 'first', server.folder / 'second'
        if not source.exists():
            for begin in range(0, 20_000 * megabytes, 100_000):
                server.ask('call', 'fill', begin, begin + 100_000)
            server.ask('backup', source)

        def make():
            if is_copy:
                output('cp', '--reflink=never', source, target)
                output('sync', target)
            else:
                server.ask('backup', target)
            return target.stat().st_size / 1e6
        figures = timed(server, make)
        target.unlink()
        return figures
    return run


BOTH = 0, 1.5
# Each row has Zipf's exponents, Flotilla's contender, and the peer.
ROWS = {
    'Client / Tarantool': (BOTH, (Flotilla, cpp('client')), (Tarantool, cpp('tarantool'))),
    'TypeScript / Valkey': (BOTH, (Flotilla, node('call')), (Valkey, node('valkey'))),
    'asyncio / Valkey': (BOTH, (Flotilla, python('call')), (Valkey, python('valkey'))),
    'HTTP / PostgreSQL': (BOTH, (Flotilla, wrk), (Postgres, pgbench)),
    'transact() / PostgreSQL': ([0], (Flotilla, node('transact')), (Postgres, pgbench)),
    'Python scan / sqlite3': ([0], (Server, python('scan')), (Server, python('sqlite'))),
    'backup of 50 MB / cp': ([0], (Flotilla, backup(50, False)), (Flotilla, backup(50, True))),
    'backup of 500 MB / cp': ([0], (Flotilla, backup(500, False)), (Flotilla, backup(500, True))),
    'live update': ([0], (Flotilla, node('live'))),
}


def spread(values, digits):
    return f'{statistics.median(values):,.{digits}f} ({min(values):,.{digits}f} to {max(values):,.{digits}f})'


def describe(runs):
    def micros(name):
        return statistics.median(1e6 * run[name] / run['done'] for run in runs)
    return (f"{spread([run['done'] / run['seconds'] for run in runs], 0)} per second, server {micros('server_s'):.1f} "
            f"µs, caller {micros('client_s'):.1f} µs, peak {max(run['peak'] for run in runs) / 2**20:.0f} MiB")


def race(name, exponents, *contenders):
    runs = collections.defaultdict(list)
    for number in range(options.rounds):
        for side, (kind, run) in list(enumerate(contenders))[::-1 if number % 2 else 1]:
            with kind(options) as server:
                for zipf in exponents:
                    runs[zipf, side].append(run(server, zipf) | {'peak': server.peak_bytes()})
                server.check()
    for zipf in exponents:
        own, peer = runs[zipf, 0], runs[zipf, 1]
        ratios = [a['done'] / a['seconds'] / (b['done'] / b['seconds']) for a, b in zip(own, peer)]
        print(f"{name}{f', Zipf {zipf}' if zipf else ''}: {spread(ratios, 2) if peer else ''}")
        print(f'  Flotilla  {describe(own)}' + (f'\n  peer      {describe(peer)}' if peer else ''), flush=True)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument('--bank', type=lambda path: Path(path).resolve(), required=True)
parser.add_argument('--peers', type=Path, required=True, help='has Valkey, PostgreSQL, and Python with redis-py')
parser.add_argument('--directory', help='for the data')
parser.add_argument('--rounds', type=int, default=5)
parser.add_argument('--seconds', type=int, default=10, help='of each measurement')
parser.add_argument('--only', default='', help='a regular expression for the rows: ' + ', '.join(ROWS))
parser.add_argument('--uniform', action='store_true', help='leave out the runs with hot accounts')
options = parser.parse_args()
for title, (zipfs, *sides) in ROWS.items():
    if re.search(options.only, title):
        race(title, [0] if options.uniform else zipfs, *sides)
