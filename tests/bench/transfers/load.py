"""The callers of the transfer benchmark in Python. usage: load.py call|valkey|scan|sqlite ADDRESS ZIPF SECONDS TOKEN"""
import asyncio
import itertools
import json
import os
import random
import sqlite3
import sys
import time

import flotilla
import redis.asyncio
from flotilla import aio

ACCOUNTS, ROWS = 100_000, 200_000
work, address, zipf, seconds, token = sys.argv[1:]
done = 0


def begin():
    print('begin', flush=True)
    return done, time.perf_counter(), time.process_time()


def end(before, wall, used):
    figures = {'done': done - before, 'seconds': time.perf_counter() - wall, 'client_s': time.process_time() - used}
    print(json.dumps(figures), flush=True)
    os._exit(0)


def connect():
    if work == 'valkey':
        valkey = redis.asyncio.from_url(f'redis://{address}')
        return lambda source, target: valkey.fcall('transfer', 2, source, target, 1)
    client = aio.Client(address, token)
    return lambda source, target: client.call('transfer', source, target, 1)


async def make_transfers(transfer, pairs):
    global done
    for source, target in pairs:
        await transfer(source, (source + 1) % ACCOUNTS if target == source else target)
        done += 1


async def transfers():
    drawn = random.choices(range(ACCOUNTS), [(one + 1) ** -float(zipf) for one in range(ACCOUNTS)], k=2**18)
    pairs = itertools.cycle(zip(drawn[::2], drawn[1::2]))
    async with asyncio.TaskGroup() as group:
        for transfer in [connect() for _ in range(4)] * 40:
            group.create_task(make_transfers(transfer, pairs))
        await asyncio.sleep(1)
        begun = begin()
        await asyncio.sleep(float(seconds))
        end(*begun)


def pairs_to_scan():
    return ((b'%016d' % number, b'%0100d' % number) for number in range(ROWS))


def scan_member():
    commands = flotilla.Commands()

    @commands.add
    def fill(txn):
        table = txn.table('pairs')
        for key, value in pairs_to_scan():
            table.put(key, value)

    def scan():
        with db.read() as txn:
            yield from txn.table('pairs').items()

    db = flotilla.DB('member', commands)
    db.command('fill', timeout=60)
    return scan


def scan_sqlite():
    connection = sqlite3.connect('pairs.db')
    with connection:
        connection.execute('CREATE TABLE pairs (key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID')
        connection.executemany('INSERT INTO pairs VALUES (?, ?)', pairs_to_scan())
    return lambda: connection.execute('SELECT key, value FROM pairs ORDER BY key')


def scans(scan):
    global done
    begun = begin()
    while time.perf_counter() - begun[1] < float(seconds):
        assert sum(len(value) for _, value in scan()) == 100 * ROWS
        done += ROWS
    end(*begun)


if work in ('call', 'valkey'):
    asyncio.run(transfers())
else:
    scans(scan_member() if work == 'scan' else scan_sqlite())
