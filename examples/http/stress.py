#!/usr/bin/env python3
"""Many clients write to three members over HTTP. Then all members must have the same entries, in the same order.

They must still have them after all members were killed, after one has lost its disk, and while only two run.
usage: stress.py [PROGRAM [ENTRIES]]    PROGRAM is `flotilla`, if it is not on your PATH.
"""
import json
import shutil
import sys
import threading
import time

from cluster import Cluster

clients = 16


def insert(members, first, entries):
    """Each client has a connection of its own, to one of the members."""
    failures = []

    def client(number):
        connection = members[number % len(members)].connect()
        for n in range(first + number, first + entries, clients):
            connection.request('PUT', f'/tables/entries/{n}', f'value {n}')
            answer = connection.getresponse()
            answer.read()
            if answer.status != 204:
                failures.append(answer.status)
        connection.close()

    begin = time.monotonic()
    threads = [threading.Thread(target=client, args=(number,)) for number in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures, f'{len(failures)} of {entries} requests failed: {set(failures)}'
    print(f'{clients} clients have inserted {entries} entries, {entries / (time.monotonic() - begin):,.0f} per second')


class Order:
    """Hears from one member in which order entries are applied."""

    def __init__(self, member):
        self.keys = []
        connection = member.connect()
        connection.request('GET', '/tables/entries?watch')
        self.lines = connection.getresponse()
        while self.lines.readline() != b'event: complete\n':  # the content that was there before
            pass

    def take(self, entries):
        while len(self.keys) < entries:
            line = self.lines.readline()
            assert line, 'the member has closed the connection'
            if line.startswith(b'data: {"key"'):
                self.keys.append(json.loads(line[6:])['key'])
        return self.keys


def content(member):
    status, body = member.request('GET', '/tables/entries', headers={'Accept': 'application/x-ndjson'})
    assert status == 200, body
    return {row['key']: row['value'] for row in map(json.loads, body.splitlines())}


def check(cluster, entries, when):
    wanted = {str(n): f'value {n}' for n in range(entries)}
    for member in cluster.members:
        if member.process.poll() is None:
            assert content(member) == wanted, f'{member.address} has other entries {when}'
    print(f'all members have the {entries} entries {when}')


def main(program='flotilla', entries='2000'):
    entries = int(entries)
    with Cluster(program, 3) as cluster:
        orders = [Order(member) for member in cluster.members]
        insert(cluster.members, 0, entries)
        first, *others = [order.take(entries) for order in orders]
        assert all(order == first for order in others), 'members have applied entries in different orders'
        check(cluster, entries, 'in the same order')

        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            member.start()
        cluster.wait_until_healthy()
        check(cluster, entries, 'after all were killed')

        lost = cluster.leader()
        lost.kill()
        shutil.rmtree(lost.directory)
        cluster.leader()  # another one
        insert([member for member in cluster.members if member is not lost], entries, entries)
        check(cluster, 2 * entries, 'while one is missing')
        lost.start()
        cluster.wait_until_healthy()
        check(cluster, 2 * entries, 'after one has lost its disk')
    print('stress: ok')


main(*sys.argv[1:])
