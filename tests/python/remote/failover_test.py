#!/usr/bin/env python3
"""Both remote clients while members die and freeze. usage: failover_test.py AUCTION DECLARED_TABLES"""
import itertools
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from flotilla.remote import Client, OutcomeUnknown, Unavailable
from remote_case import PATIENCE, RemoteCase, aio_client, auction, main, wait_until

KINDS = [Client, aio_client]


def freeze(member):
    member.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)


class Failover(RemoteCase):
    def cluster(self):
        options = ['--election-timeout', '300']
        members = [self.start(auction(), 'first', *options)]
        members[0].wait()
        members += [self.start(auction(), name, '--join', members[0].address, *options) for name in ('second', 'third')]
        wait_until('all vote', lambda: [one['voter'] for one in members[0].status()['members']] == [True] * 3)
        members[0].run('migrate')
        return members

    def test_counters_are_exact_and_streams_complete_although_leaders_die_and_freeze(self):
        members = self.cluster()
        direct = self.client(*members)
        counts = {direct.call('open_lot', ('counter', 0)): 0 for _ in range(4)}
        stop = threading.Event()

        def count(client, lot):
            while not stop.is_set():
                client.call('open_lot', ('a second run would add one more', 0))
                client.call('bid', (lot, counts[lot] + 1))  # a second run would be too low
                counts[lot] += 1

        def advance():
            before = dict(counts)
            wait_until('all have counted', lambda: [writer.result() for writer in writers if writer.done()]
                       or all(counts[lot] > before[lot] + 2 for lot in counts))

        def follow(stream, into):
            for item in stream:
                into.append(item)

        def leader():
            return wait_until('a member leads', lambda: [one for one in members if one.status()['role'] == 'leader'])[0]

        # Each member is the first of some clients, so every fault hits calls and streams of both kinds.
        clients = [self.client(*members[at:], *members[:at], kind=kind) for at in range(3) for kind in KINDS]
        answers, changes = [[] for _ in clients], [[] for _ in clients]
        pool = ThreadPoolExecutor(20)
        self.addCleanup(pool.shutdown, wait=False)
        self.addCleanup(stop.set)
        readers = [pool.submit(follow, client.live('board'), into) for client, into in zip(clients, answers)]
        readers += [pool.submit(follow, client.watch('bids'), into) for client, into in zip(clients, changes)]
        wait_until('all streams have begun', lambda: all(answers) and all(changes))
        writers = [pool.submit(count, client, lot) for client, lot in zip(clients, counts)]
        advance()
        freeze(frozen := leader())
        advance()
        frozen.process.send_signal(signal.SIGCONT)  # it now reads the requests that the clients have given up
        frozen.wait()
        (dead := leader()).kill()
        advance()
        dead.start(auction())
        dead.wait()
        freeze(leader())
        advance()
        stop.set()
        for writer in writers:
            writer.result(PATIENCE)

        board, bids = clients[0].query('board'), list(clients[0].rows('bids'))
        self.assertEqual({lot['id']: lot['price'] for lot in board[:4]}, counts)
        self.assertEqual([len(bids), len(list(clients[1].rows('lots'))) - 4], [sum(counts.values())] * 2)
        for live, watch in zip(answers, changes):
            wait_until('a live query has the last result', lambda: live[-1].value == board)
            for before, after in itertools.pairwise(live):
                self.assertLess(before.index, after.index)
                self.assertNotEqual(before.value, after.value)
            wait_until('a watch has the last bid', lambda: bids[-1].key in [change.key for change in watch[-2:]])
            since_reset = list(itertools.takewhile(lambda change: change.kind != 'reset', reversed(watch)))[::-1]
            self.assertEqual([(change.key, change.value) for change in since_reset if change.kind != 'complete'], bids)
        for client in clients:
            client.close()
        for reader in readers:
            reader.result(PATIENCE)

    def test_a_member_without_a_leader_is_left_and_a_frozen_cluster_ends_calls(self):
        member = self.serve(auction())
        # It waits for a cluster that never answers, and would hold each call for an hour.
        alone = self.start(auction(), 'alone', '--join', '127.0.0.1:1', '--set', 'command_timeout_ms=3600000')
        wait_until('it answers', lambda: alone.serves() and alone.http('GET', '/readyz')[0] == 503)
        streams = []
        for number, kind in enumerate(KINDS, 1):
            self.assertEqual(self.client(alone, member, kind=kind).call('open_lot', ('vase', 1)), number)
        for kind in KINDS:
            streams.append(self.client(member, kind=kind, timeout=0.3).live('board'))
            wait_until('it has begun', lambda: self.next_or_none(streams[-1]))
        freeze(member)
        for kind, live in zip(KINDS, streams):
            client = self.client(member, kind=kind, timeout=0.3)
            self.assertIn(member.address, str(self.raised(Unavailable, client.query, 'board')))
            self.raised(OutcomeUnknown, client.call, 'bid', (1, 5), request_id='bid')
            self.raised(Unavailable, next, live)
        member.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.client(member).call('bid', (1, 5), request_id='bid'), 1)
        for live in streams:
            self.assertEqual(wait_until('it goes on', lambda: self.next_or_none(live)).value[0]['price'], 5)

    def next_or_none(self, stream):
        try:
            return next(stream)
        except Unavailable:
            return None


if __name__ == '__main__':
    main()
