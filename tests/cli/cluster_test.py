#!/usr/bin/env python3
"""Clusters as an orchestrator runs them. ROLLING_RESTARTS says how often all members are restarted."""
import concurrent.futures
import http.client
import itertools
import os
import sys
import threading
import unittest

from program_case import Member, ProgramCase, wait_until


def is_ready(member):
    try:
        return member.http('GET', '/readyz')[0] == 200
    except (OSError, http.client.HTTPException):
        return False


def value_of(key):
    return key.ljust(32768, '.')


class Cluster(ProgramCase):
    def trio(self, prepare=lambda directory: None):
        members = [self.enterContext(Member(self.program, self.files / name)) for name in ('n1', 'n2', 'n3')]
        for member in members:
            member.kill()
            member.directory = member.directory.with_suffix('.data')
            member.options = ('--cluster', ','.join(one.address for one in members))
            prepare(member.directory)
        for member in members:
            member.start(self.program)
        for member in members:
            wait_until('it is ready', lambda: is_ready(member))
        self.wait_for_voters(members[0], 3)
        return members

    def write_through(self, members, name, stop):
        """Writes as a load balancer would, which repeats a call elsewhere only if its member is restarting."""
        for count, member in enumerate(itertools.cycle(members)):
            if stop.wait(0.01):
                return
            if not is_ready(member):
                continue
            key = f'{name}-{count}'
            try:
                status, body, _ = member.http('PUT', f'/tables/t/{key}', value_of(key))
            except (ConnectionError, http.client.HTTPException):
                continue
            if status == 204:
                self.keys.append(key)
            else:
                self.assertRegex(body, 'shutting down|closed|it is starting|still opening')

    def test_rolling_restarts_that_wait_only_for_readyz_lose_no_write_and_no_call_times_out(self):
        members = self.trio()
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.write_through, members, name, stop) for name in 'abcd']
            try:
                for member in members * int(os.environ.get('ROLLING_RESTARTS', '1')):
                    member.close()
                    missed = len(self.keys) + 100
                    wait_until('it has missed writes', lambda: len(self.keys) >= missed or writers[0].done())
                    newest = self.keys[-1]
                    member.start(self.program)
                    wait_until('it is ready', lambda: is_ready(member))
                    self.assertEqual(member.http('GET', f'/tables/t/{newest}?consistency=local')[0], 200)
            finally:
                stop.set()
            for writer in writers:
                writer.result()
        for key in self.keys:
            self.assertEqual(members[0].http('GET', f'/tables/t/{key}')[1], value_of(key))
        members[0].run('compare')
        print(len(self.keys), 'writes', file=sys.stderr)

    def test_one_backup_on_three_machines_gives_one_cluster(self):
        source = self.member('source')
        self.write(source, 'old')
        source.run('backup', self.files / 'backup')
        members = self.trio(lambda directory: self.program.run('restore', self.files / 'backup', directory))
        locks = [member.http('PUT', '/tables/t/lock', 'mine', 'If-None-Match:*')[0] for member in members]
        self.assertEqual(locks, [204, 412, 412])
        self.assertEqual(members[2].http('GET', '/tables/t/old')[1], 'value of old')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
