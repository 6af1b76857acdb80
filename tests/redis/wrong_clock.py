#!/usr/bin/env python3
"""A wrong clock of one process loses no Redis data.

usage: wrong_clock.py FLOTILLA CLOCK_LIBRARY
"""
import pathlib
import sys
import time
import unittest

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / 'cli'))
from program_case import Member, ProgramCase


class WrongClock(ProgramCase):
    def ahead(self, seconds):
        return self.program.at(int(time.time()) + seconds, sys.argv[2], self.files)

    def test_watch_guards_a_key_that_has_expired_only_by_the_clock_of_its_member(self):
        leader = self.member('leader')
        hasty = self.enterContext(Member(self.ahead(2000), self.files / 'hasty', '--join', leader.address, '--learner'))
        hasty.wait()
        here, there = (self.enterContext(member.redis()) for member in (hasty, leader))
        there.ask('SET', 'voucher', 100, 'EX', 1000)
        for meanwhile, outcome in ('GET', []), ('DEL', None):
            here.ask('WATCH', 'voucher')
            self.assertEqual(here.ask('GET', 'voucher'), b'100')
            there.ask(meanwhile, 'voucher')
            here.ask('MULTI')
            self.assertEqual(here.ask('EXEC'), outcome)

    def test_a_client_waits_for_a_key_that_has_expired_only_by_the_clock_of_its_member(self):
        leader = self.member('leader')
        hasty = self.enterContext(Member(self.ahead(2000), self.files / 'hasty', '--join', leader.address, '--learner'))
        hasty.wait()
        here, observer, there = (self.enterContext(member.redis()) for member in (hasty, hasty, leader))
        there.ask('XADD', 's', 1, 'old', 1)
        there.ask('EXPIRE', 's', 1000)
        here.send(['XREAD', 'BLOCK', 20_000, 'STREAMS', 's', '$'])
        deadline = time.time() + 20
        while b'blocked_clients:1' not in observer.ask('INFO', 'clients'):
            self.assertLess(time.time(), deadline)
        there.ask('XADD', 's', 2, 'new', 1)
        self.assertEqual(here.read(), [[b's', [[b'2-0', [b'new', b'1']]]]])

    def test_an_import_does_not_use_the_clock_of_its_machine_or_its_member(self):
        source, target = self.member('source'), self.member('target')
        self.enterContext(source.redis()).ask('SET', 'k', 1, 'EX', 1000)
        slow = self.ahead(-2000)
        late = self.enterContext(Member(slow, self.files / 'late', '--join', target.address, '--learner'))
        late.wait()
        slow.run('import-redis', source.address, '-c', late.address)
        self.assertAlmostEqual(int(self.enterContext(target.redis()).ask('TTL', 'k')[1:]), 1000, delta=100)


unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
