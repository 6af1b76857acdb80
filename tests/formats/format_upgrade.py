#!/usr/bin/env python3
"""Checks request ids and the automatic write buffer beside a member of release 1.2, and the change to format 8.

usage: format_upgrade.py OLD NEW [TEST...], where OLD and NEW are builds of accounts.cpp
"""
import subprocess
import sys
import unittest

from program import Member, wait_until
from schema_upgrade import Case, account, attempt, lead, new, old, restart, settle


def runs(member, request):
    """Returns whether a call with this request id has an effect."""
    member.run('call', 'set_balance', 7, 0)
    member.run('call', '--request-id', request, 'set_balance', 7, 1)
    return account(member, 7)['balance'] == 1


class Format(Case):
    def format_of(self, member):
        backup = self.files / 'format'
        backup.unlink(missing_ok=True)
        member.run('backup', backup)
        lines = new('first').run('verify', backup).splitlines()
        return int(next(line for line in lines if line.lstrip().startswith('format')).split()[1].rstrip(','))

    def test_an_old_member_that_is_killed_agrees_with_buffered_ones(self):
        first, _, last = self.cluster(new, new, old)
        for member, release in zip(self.members, (new, new, old)):
            restart(member, release('moved'))  # it has the standard commands
        words = first.program.path, 'bench', '-c', first.address, '--seconds', '6'
        with subprocess.Popen(words, stdout=subprocess.DEVNULL) as load:
            wait_until('the leader buffers its writes', lambda: first.status()['buffered_bytes'] > 0)
            restart(last, old('moved'), Member.kill)
        self.assertEqual(load.returncode, 0)
        self.check_agreement()
        self.assertEqual([self.format_of(member) for member in self.members], [6, 6, 6])

    def test_the_format_changes_only_on_request_and_keeps_the_request_ids(self):
        first, second, third = self.cluster(old, old, old)
        learner = self.add(old('first'), '--join', first.address, '--learner')
        learner.wait()
        settle(learner)
        self.assertTrue(runs(first, 'of 1.2'))
        for member in first, second:
            restart(member, new('first'), Member.kill)
        self.assertIn('needs 1.3', attempt(first, 'upgrade-format', '--yes').stderr)
        restart(third, new('first'), Member.kill)
        lead(first)
        self.assertIn(f'{learner.address} runs release 1.2', attempt(first, 'upgrade-format', '--yes').stderr)
        learner.kill()
        self.assertIn(f'{learner.address} has not started', attempt(first, 'upgrade-format', '--yes').stderr)
        restart(learner, new('first'), Member.kill)
        self.assertTrue(runs(first, 'of 1.3'))
        self.assertEqual([self.format_of(member) for member in self.members], [6] * 4)

        first.run('upgrade-format', '--yes')
        self.assertTrue(runs(first, 'of format 8'))
        for member in self.members:
            restart(member, new('ruled'), Member.kill)
        first.run('migrate')
        for member in self.members:
            self.assertFalse(any(runs(member, one) for one in ('of 1.2', 'of 1.3', 'of format 8')))
            self.assertEqual(self.format_of(member), 8)
        self.check_agreement()

        learner.close()
        learner.start(old('ruled'))
        wait_until('it has refused the format', lambda: 'format 8' in learner.log.read_text())
        restart(learner, new('ruled'), Member.kill)
        self.check_agreement()


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
