#!/usr/bin/env python3
"""A member has run once with a clock that was a year ahead.

usage: time_ahead_test.py FATAL_COMMANDS, with tests/chaos/clock.cpp built beside it
"""
import json
import pathlib
import re
import sys
import time
import unittest

from program_case import Member, ProgramCase, wait_until

YEAR = 365 * 24 * 3600
CLOCK_LIBRARY = pathlib.Path(sys.argv[1]).resolve().parent.parent / 'chaos/libchaos_clock.so'


class TimeAhead(ProgramCase):
    def after_a_wrong_start(self):
        hasty = self.program.at(int(time.time()) + YEAR, CLOCK_LIBRARY, self.files)
        member = self.enterContext(Member(hasty, self.files / 'old'))
        member.wait()
        self.write(member, 'key')
        member.close()
        member.start(self.program)
        member.wait()
        return member

    def backup_of(self, member):
        member.run('backup', self.files / 'backup')
        member.kill()
        return self.files / 'backup'

    def test_a_lock_ends_and_reads_know_its_time(self):
        redis = self.enterContext(self.after_a_wrong_start().redis())
        redis.ask('SET', 'long', 1, 'EX', 1000)
        self.assertAlmostEqual(int(redis.ask('TTL', 'long')[1:]), 1000, delta=100)
        redis.ask('SET', 'lock', 1, 'PX', 500)
        wait_until('the idle member has removed the lock', lambda: redis.ask('DBSIZE') == b':1')

    def test_a_reset_keeps_the_time_that_keys_and_request_ids_had_left(self):
        old = self.after_a_wrong_start()
        redis = self.enterContext(old.redis())
        keys = [f'key{number}' for number in range(20)] + ['long' * 200]
        redis.ask('SET', 'for ever', 1)
        redis.ask('SELECT', 15)
        for key in keys:
            redis.ask('SET', key, 'x' * 500_000, 'EX', 1000)  # they need several steps
        redis.ask('SET', 'lock', 1, 'PX', 2000)
        once = ('PUT', '/tables/t/once', 'first', 'Idempotency-Key:once')
        old.http(*once)
        old.http('PUT', '/tables/t/once', 'second')
        self.program.run('restore', '--reset-time', self.backup_of(old), self.files / 'new')
        self.program.run('doctor', self.files / 'new')

        new = self.member('new')
        self.assertLess(new.status()['time_ahead_ms'], 1000)
        self.assertEqual(new.http(*once)[0], 204)
        self.assertEqual(new.http('GET', '/tables/t/once')[1], 'second')
        redis = self.enterContext(new.redis())
        self.assertEqual(redis.ask('TTL', 'for ever'), b':-1')
        redis.ask('SELECT', 15)
        for key in keys:
            self.assertAlmostEqual(int(redis.ask('TTL', key)[1:]), 1000, delta=200)
        wait_until('the lock is removed', lambda: redis.ask('DBSIZE') == b':%d' % len(keys))
        self.member('second', '--join', new.address)
        self.wait_for_voters(new, 2)
        new.run('compare')
        new.kill()

        # A start that is a month later ends the request id, which would otherwise last a year.
        self.program.run('restore', '--reset-time', self.files / 'backup', self.files / 'later')
        later = self.enterContext(Member(self.program.at(int(time.time()) + 30 * 24 * 3600, CLOCK_LIBRARY, self.files),
                                         self.files / 'later'))
        later.wait()
        later.http(*once)
        self.assertEqual(later.http('GET', '/tables/t/once')[1], 'first')

    def test_the_operator_decides_about_the_timers_of_the_application(self):
        old = self.after_a_wrong_start()
        timer = old.http('POST', '/commands/remind_in_an_hour', '[]')
        self.assertEqual(timer[0], 200)
        backup = self.backup_of(old)
        said = self.refusal('restore', '--reset-time', backup, self.files / 'move')
        self.assertIn('timers of the application (put)', said)
        later = self.program.at(int(time.time()) + 7200, CLOCK_LIBRARY, self.files)
        for choice in 'move', 'keep':
            said = self.program.run('restore', '--reset-time', '--timers', choice, backup, self.files / choice)
            self.assertAlmostEqual(int(re.search(r'by (\d+) micro', said)[1]) / 1e6, YEAR, delta=300)
        moved, kept = (self.enterContext(Member(later, self.files / choice)) for choice in ('move', 'keep'))
        for member in moved, kept:
            member.wait()
        wait_until('the timer has run', lambda: moved.http('GET', '/tables/t/reminded')[0] == 200)
        self.assertEqual(kept.http('POST', '/commands/forget_reminder', '[]')[0], 200)
        self.assertEqual(kept.http('GET', '/tables/t/cancelled')[0], 200)

    def test_a_backup_of_another_cluster_is_refused(self):
        backup = self.backup_of(self.member('old'))
        right = json.loads(self.program.run('verify', '--json', backup))['cluster_id']
        for words in ['verify', backup], ['restore', backup, self.files / 'new']:
            self.assertIn(f'a backup of the cluster {right}', self.refusal(*words, '--cluster-id', '1' * 32))
            for malformed in '', '0' * 32, right[1:]:
                self.assertEqual(self.program.attempt(*words, '--cluster-id', malformed).returncode, 64)
            self.assertFalse((self.files / 'new').exists())
            self.program.run(*words, '--cluster-id', right.upper())


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
