#!/usr/bin/env python3
"""Under load, with leaders killed, all members lose their directories. Restores to 100 random entries all have the
digests that the change feed has shown, with commands in C++, in Python and through Redis.

usage: disaster_test.py PROGRAM DECLARED_TABLES C_LIBRARY
"""
import contextlib
import http.client
import itertools
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import time
import unittest

import feed
from archive_case import (PATIENCE, ROOT, ArchiveCase, ListedMember, application, archived, repeating, require,
                          wait_until)

RESTORES = 100
SHORT_LOG = ('--trailing-entries', '200', '--set', 'segment_bytes=64KiB', '--set', 'log_cache_bytes=16KiB')
MEMBER_IS_AWAY = (OSError, EOFError, http.client.HTTPException)
SCRIPT = "return redis.call('SET', KEYS[2], 2 * redis.call('INCR', KEYS[1]))"


class PythonMember(ListedMember):
    def start(self, program):
        self.program = program
        words = [ROOT / 'tests/archive/python_member.py', self.directory, self.address, self.cluster, self.archive]
        package = {'PYTHONPATH': str(ROOT / 'lib/python'), 'FLOTILLA_LIBRARY': os.path.abspath(sys.argv[3])}
        with open(self.log, 'a') as log:
            self.process = subprocess.Popen([sys.executable, *words], env=program.environment | package,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def kill(self):
        with self.process:
            self.process.kill()

    def status(self):
        os.write(self.process.stdin.fileno(), b'\n')
        line = self.process.stdout.readline()
        require(line, f'the member of {self.directory} has ended')
        return json.loads(line)

    def wait(self):
        wait_until(f'{self.address} is ready', lambda: self.status()['not_ready'] == '')


def lasting(pairs):
    """Returns the pairs that no timer changes."""
    return {(table, key): value for (table, key), value in pairs.items()
            if table in (b'users', b'progress') or b'lasting' in key}


class Disaster:
    """A subclass supplies start(), prepare(), work() and check()."""

    def setUp(self):
        super().setUp()
        self.numbers = itertools.count(1)
        self.acknowledged = {}  # the time for each number
        self.seen = {}  # the pairs for each position
        self.members = self.start('n1', 'n2', 'n3')

    def load(self):
        member, number = random.choice(self.members), next(self.numbers)
        with contextlib.suppress(*MEMBER_IS_AWAY):
            feed.command(member, 'put', 'progress', 'number', f'{number:<500}')
            self.acknowledged[number] = time.monotonic()
            self.work(member, number)

    def witness(self):
        with contextlib.suppress(*MEMBER_IS_AWAY):
            for position, pairs in feed.states(random.choice(self.members)):
                self.seen[position] = lasting(pairs)

    def go_on(self, steps):
        acknowledged, seen = len(self.acknowledged) + steps, len(self.seen) + steps
        wait_until('the load has gone on', lambda: len(self.acknowledged) >= acknowledged and len(self.seen) >= seen)

    def trim_log(self, member, beyond):
        def is_trimmed():
            self.go_on(20)
            self.ask(member, 'checkpoint')
            return member.status()['first_index'] > beyond
        wait_until('the log is trimmed', is_trimmed)

    def kill_leader(self, needs_snapshot):
        leader = wait_until('one leads', lambda: [one for one in self.members if one.status()['role'] == 'leader'])[0]
        leader.kill()
        self.go_on(10)
        others = [one for one in self.members if one is not leader]
        missed = max(one.status()['applied_index'] for one in others)
        for other in others if needs_snapshot else []:
            self.trim_log(other, missed)
        leader.start(leader.program)
        leader.wait()
        archived(leader, missed)
        if needs_snapshot:
            self.assertGreater(leader.status()['snapshots_installed'], 0)
        self.go_on(30)

    def run_into_disaster(self):
        """Returns an entry that a member has reported as archived, and the time of the disaster."""
        with repeating(self.load), repeating(self.witness):
            try:
                self.go_on(30)
                for needs_snapshot in (True, False, True, False):
                    self.kill_leader(needs_snapshot)
                promised = archived(self.members[0])
                self.go_on(random.randrange(1, 200))  # up to a whole journal_interval
                return promised, time.monotonic()
            finally:
                for member in self.members:
                    member.process.kill()

    def test_restores_to_random_entries_have_the_digests_of_the_lost_cluster(self):
        self.prepare(self.members[0])
        claim = ('call', '--request-id', 'once', 'put_if_absent', 'claims', 'key', 'value')
        granted = self.ask(self.members[0], *claim)
        promised, disaster = self.run_into_disaster()
        for member in self.members:
            member.kill()
            shutil.rmtree(member.directory)
        archive = self.merge(*(member.archive for member in self.members))
        self.assertGreaterEqual(len(list(archive.glob('*/*'))), 5, 'each snapshot begins another folder')
        last = self.only_span(archive)['last_index']
        self.assertGreaterEqual(last, promised)

        chosen = sorted(random.sample([one for one in self.seen if one.index <= last], RESTORES))
        for position in chosen:
            self.assertEqual(self.restore(archive, '--index', position.index), position)
        for position in (chosen[RESTORES // 3], chosen[2 * RESTORES // 3], chosen[-1]):
            name = f'at{position.index}'
            self.restore(archive, '--index', position.index, name=name)
            member, = self.start(name)
            self.assertLessEqual({b'users', b'progress'}, {table for table, _ in self.seen[position]})
            self.assertTrue(any(b'lasting' in key for _, key in self.seen[position]))
            self.assertEqual(lasting(feed.state(member)[1]), self.seen[position])
            self.assertEqual(self.ask(member, *claim), granted)
            self.assertNotEqual(self.ask(member, 'call', *claim[3:]), granted)
            self.check(member)
            member.kill()

        self.assertEqual(self.restore(archive).index, last)
        kept = int(self.ask(*self.start('restored'), 'get', 'progress', 'number'))
        oldest_lost = min([disaster, *(when for number, when in self.acknowledged.items() if number > kept)])
        print(f'{type(self).__name__}: the archive has {last} entries. '
              f'The disaster lost {disaster - oldest_lost:.2f} s of acknowledged commands.')


class CppAndRedis(Disaster, ArchiveCase):
    def start(self, *names):
        return self.cluster(application('indexes'), names, *SHORT_LOG)

    def prepare(self, member):
        self.ask(member, 'migrate')
        self.schema = self.stored_tables(member)
        self.ask(member, 'call', 'tick', '20')

    def work(self, member, number):
        # The unique index refuses some of these addresses.
        user = {'email': f'mail{random.randrange(40)}', 'city': 'Oslo', 'tags': [str(number)]}
        member.http('POST', '/commands/save', json.dumps([number % 20, user]), f'Idempotency-Key:{number}')
        if number % 3 == 0:
            member.http('POST', '/commands/erase', json.dumps([random.randrange(20)]))
        # Member.redis() would wait for a member that was killed.
        with socket.create_connection(('127.0.0.1', member.port), PATIENCE) as redis, redis.makefile('rb') as answers:
            for line in (f'EVAL "{SCRIPT}" 2 lasting:count lasting:double', f'SET brief:{number} value PX 100',
                         f'SET lasting:lease {number} EX 86400'):
                redis.sendall(f'{line}\r\n'.encode())
                answers.readline()

    def stored_tables(self, member):
        def read():
            status, body, _ = member.http('GET', '/schema')
            return status == 200 and 'by_tag' in body and json.loads(body)['tables']
        return wait_until('the member shows the stored schema', read)

    def check(self, member):
        index = member.status()['applied_index']
        with member.redis() as redis:
            self.assertEqual(int(redis.ask('GET', 'lasting:double')), 2 * int(redis.ask('GET', 'lasting:count')))
            self.assertGreater(int(redis.ask('TTL', 'lasting:lease')[1:]), 0)
        wait_until('the expired keys are removed', lambda: all(b'brief' not in key for _, key in feed.state(member)[1]))
        # Only the timer `tick` appends so many entries.
        wait_until('the timer has fired', lambda: member.status()['applied_index'] > index + 30)
        status, body, _ = member.http('GET', '/tables/users?typed&index=by_city&key=Oslo')
        self.assertEqual(status, 200, body)
        self.assertEqual({row['key']: row['value'] for row in json.loads(body)['rows']}, self.rows(member, 'users'))
        self.assertEqual(self.stored_tables(member), self.schema)


class Python(Disaster, ArchiveCase):
    def start(self, *names):
        return self.cluster(self.program, names, kind=PythonMember)

    def prepare(self, member):
        self.ask(member, 'call', 'beat')

    def work(self, member, number):
        feed.command(member, 'count', 'lasting')
        feed.command(member, 'shuffle', number)

    def check(self, member):
        beats = self.ask(member, 'get', 'counts', 'beats')
        wait_until('the timer has fired', lambda: self.ask(member, 'get', 'counts', 'beats') != beats)


unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
