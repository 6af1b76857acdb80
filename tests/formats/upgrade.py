#!/usr/bin/env python3
"""Kills a cluster of an earlier release under load, and starts it with this build. `./dev upgrade --help` says more.

usage: upgrade.py OLD_BUILD NEW_BUILD [TEST...], where both are build directories
"""
import http.client
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import unittest

import workload
from program import Member, Program, free_ports, require, wait_until

REFUSAL = 'does not work with members or clients of 1.x'


class Counter(threading.Thread):
    """Counts up through one member until that is killed. Each step compares, so it fails if one was lost or has run twice."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member = member
        self.key = member.directory.name
        self.count = 0  # acknowledged
        self.failure = None
        self.start()

    def attempt(self):
        """Always repeats the same request until it has an answer."""
        values = [str(self.count), str(self.count + 1)] if self.count else ['1']
        status, body, _ = self.member.http('POST', '/commands/compare_and_swap', json.dumps(['counters', self.key, *values]),
                                           f'Idempotency-Key:{self.key}-{self.count}')
        if status in (503, 504):
            return False
        answers = {'result': True}, {'result': f'\1{self.count + 1}'}  # the second is that of 1.x
        require(json.loads(body) in answers, f'after {self.count}, the answer is {body}')
        self.count += 1
        return True

    def run(self):
        try:
            while True:
                self.attempt()
        except (OSError, http.client.HTTPException):
            pass
        except Exception as failure:
            self.failure = failure

    def advance(self, steps):
        goal = self.count + steps
        wait_until('the load goes on', lambda: self.failure or self.count >= goal)
        require(not self.failure, self.failure)


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def kill_under_load(self, path, work, **environment):
        """`work` runs while the third member is down, so that it lacks those entries."""
        self.old, self.new = (Program(pathlib.Path(build, path), environment) for build in sys.argv[1:3])
        ports = free_ports(3)
        addresses = ','.join(f'127.0.0.1:{port}' for port in ports)
        self.members = [self.enterContext(Member(self.old, self.files / f'member{port}', '--cluster', addresses, port=port))
                        for port in ports]
        for member in self.members:
            member.wait()
        first, second, lagging = self.members
        self.counters = [Counter(first), Counter(second)]
        self.kill_with_entries_to_replay(lagging)
        self.counters[0].advance(50)
        work(first)
        self.kill_with_entries_to_replay(first, second)
        for counter in self.counters:
            counter.join()
            self.assertIsNone(counter.failure)

    def kill_with_entries_to_replay(self, *members):
        """Leaves at least 100 entries to replay. A member may take a checkpoint at any time, so it is frozen while this looks."""
        def checkpoint_of(member):
            # For a member that still runs, `doctor` exits with an error, but reports the checkpoint.
            return json.loads(self.new.attempt('doctor', '--json', member.directory).stdout)['checkpoint']['index']

        def freeze_if_logs_are_ahead():
            for counter in self.counters:
                counter.advance(100)
            applied = min(member.status()['applied_index'] for member in members)
            for member in members:
                member.process.send_signal(signal.SIGSTOP)
            for member in members:
                os.waitpid(member.process.pid, os.WUNTRACED)
            if max(map(checkpoint_of, members)) + 150 < applied:  # a leader may not have written its newest entries
                return True
            for member in members:
                member.process.send_signal(signal.SIGCONT)
            return False
        wait_until('the logs are well ahead of the checkpoints', freeze_if_logs_are_ahead)
        for member in members:
            member.kill()
        for member in members:
            report = json.loads(self.new.run('doctor', '--json', member.directory))
            self.assertLess(report['checkpoint']['index'] + 100, report['log']['last_index'])

    def lose_redo_logs(self):
        for member in self.members:
            shutil.rmtree(member.directory / 'redo', ignore_errors=True)

    def start(self, *members):
        for member in members:
            member.start(self.new)
        for member in members:
            member.wait()

    def check_counters(self):
        for counter in self.counters:
            for member in self.members:
                # The request that was in flight may have taken effect.
                self.assertIn(int(member.run('get', '--raw', 'counters', counter.key)) - counter.count, (0, 1))
            for _ in range(3):
                wait_until('a command succeeds', counter.attempt)

    def finish(self):
        self.check_counters()
        self.members[0].run('compare')
        for member in self.members:
            # A member that differs would get a copy from the leader, and would then look correct.
            status = member.status()
            self.assertEqual((status['snapshots_installed'], status['diverged']), (0, None))
        for member in self.members:
            member.close()
            self.new.run('doctor', member.directory)

    def kill_flotilla(self):
        def work(member):
            workload.run(member, workload.steps())
            if self.old.attempt('token', '--help').returncode == 0:
                self.token.write_text(member.run('token', 'create', 'early', '--write', 'notes'))
                member.run('put', '--token', self.token, 'notes', 'before', 'yes')
        self.token = self.files / 'token'
        self.kill_under_load('src/cli/flotilla', work)

    def test_each_acknowledged_write_is_there(self):
        self.kill_flotilla()
        self.start(*self.members)
        self.finish()

    def test_the_entries_run_again_without_the_redo_logs(self):
        self.kill_flotilla()
        self.lose_redo_logs()
        self.start(*self.members)
        self.finish()

    def test_a_majority_works_fully_and_refuses_the_earlier_release(self):
        self.kill_flotilla()
        first, left_over, lagging = self.members
        self.start(first, lagging)
        if self.token.exists():
            first.run('put', '--token', self.token, 'notes', 'after', 'yes')
            first.run('token', 'revoke', 'early')
            self.assertIn('revoked', self.new.attempt('get', '-c', first.address, '--token', self.token, 'notes', 'before').stderr)
        first.run('token', 'create', 'late', '--read', 'notes')

        left_over.start(self.old)
        for member in first, left_over:
            wait_until('both sides say why', lambda one=member: REFUSAL in ' '.join(one.log.read_text().split()))
        for client, member in (self.old, first), (self.new, left_over):
            refused = client.attempt('put', '-c', member.address, '--timeout', '2s', 'notes', 'mixed', 'yes')
            self.assertIn(REFUSAL, ' '.join(refused.stderr.split()))
        left_over.kill()
        self.start(left_over)
        self.assertNotIn('mixed', first.run('ls', 'notes'))
        self.finish()
        self.assertIn('version', self.old.attempt('serve', first.directory, '--listen', first.address).stderr)

    def test_declared_tables_have_their_rows_and_indexes(self):
        def work(member):
            member.run('call', 'fill', 3000)
            member.run('migrate')
            member.run('call', 'set_balance', 7, 3_000_000_000)
            member.run('call', 'appoint_later', 0, 7, 2)
            member.run('call', 'count_city', 'Oslo')
        if not pathlib.Path(sys.argv[1], 'tests/formats/accounts').exists():
            self.skipTest('this release has no such program')
        self.kill_under_load('tests/formats/accounts', work, VERSION='moved')
        self.lose_redo_logs()
        self.start(*self.members)
        for member in self.members:
            self.assertEqual(json.loads(member.run('get', 'customers', 7))['balance'], 3_000_000_000)
            self.assertEqual(member.run('get', 'counts', 'Oslo').strip(), '1500')
        self.finish()


if __name__ == '__main__':
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
