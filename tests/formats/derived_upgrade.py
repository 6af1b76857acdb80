#!/usr/bin/env python3
"""Checks that tables behave as in release 1.2 while such a member votes, and as in this build afterwards.

usage: derived_upgrade.py OLD NEW [TEST...], where OLD and NEW are builds of accounts.cpp
"""
import shutil
import sys
import unittest

import contents
from program import Member, wait_until
from schema_upgrade import Case, account, attempt, lead, new, old, restart, settle


def said(member, *words):
    answer = attempt(member, *words)
    return answer.stdout + answer.stderr


class MixedVoters(Case):
    def roll_out(self, version, releases):
        for member, release in zip(self.members, releases):
            restart(member, release(version), Member.kill)
        lead(self.members[0])

    def check_changes(self, releases, is_new):
        """Does what the releases do differently, through the last member."""
        caller = self.members[-1]
        self.roll_out('wider', releases)
        count = 'call', '--request-id', 'count', 'count_city', 'Oslo'
        self.assertIn('not_ready', said(caller, *count))
        caller.run('migrate')
        self.assertEqual('not_ready' in said(caller, *count), not is_new)

        caller.run('call', 'set_balance', 7, -1)
        self.roll_out('ruled', releases)
        self.assertIn('is_covered', said(caller, 'migrate'))
        self.assertEqual('violated' in said(caller, 'call', 'set_balance', 8, -1), is_new)
        self.roll_out('unruled', releases)
        caller.run('migrate')

        self.roll_out('moved', releases)
        caller.run('migrate')
        answer = said(caller, 'put', 'accounts', 'key', 'value')
        self.assertEqual('customers' in answer, is_new, answer)
        self.check_agreement()
        self.assertEqual([member.status()['snapshots_installed'] for member in self.members], [0] * len(releases))

    def test_the_old_release_leads(self):
        self.cluster(old, new, new)
        self.check_changes((old, new, new), False)

    def test_the_new_release_leads(self):
        self.cluster(new, new, old)
        self.check_changes((new, new, old), False)

    def test_the_new_behaviour_begins_after_the_upgrade_and_the_old_release_opens_its_data(self):
        self.cluster(old, old, old)
        self.check_changes((new, new, new), True)
        for member in self.members:  # after a kill, release 1.2 would run the last entries in its own way
            restart(member, old('moved'))
        self.members[1].run('call', 'set_balance', 9, 90)
        self.check_agreement()

    def test_the_log_of_a_killed_old_member_has_the_same_effects(self):
        member, = self.cluster(old)
        restart(member, old('ruled'))
        member.run('call', 'set_balance', 7, -1)
        attempt(member, 'call', '--request-id', 'count', 'count_city', 'Oslo')
        self.assertIn('is_covered', said(member, 'migrate'))
        member.run('call', 'set_balance', 8, -1)
        before = self.contents_of(member)
        settle(member)
        member.kill()
        shutil.copytree(member.directory, self.files / 'log', symlinks=True)
        (self.files / 'log/state').unlink()
        new('ruled').run('replay', self.files / 'log', self.files / 'replayed', '--index', before['index'])
        self.assertTrue(contents.of_file(self.files / 'replayed/state/data.mdb') == before)
        restart(member, new('ruled'), Member.kill)
        self.assertEqual(account(member, 8)['balance'], -1)
        self.check_never_diverged(member)


class InheritedDifference(Case):
    def test_an_index_that_the_old_release_let_go_wrong_is_refused_and_rebuilt(self):
        first, *_ = self.cluster(old, old, old)
        first.run('call', 'fill', 6000)
        for version in 'wider', 'edited':  # the samples of release 1.2 miss the edit
            for member in self.members:
                restart(member, old(version))
            first.run('migrate')
        first.run('call', 'count_city', 'Rome')
        self.assertEqual(first.run('get', 'counts', 'Rome').strip(), '0')
        for member in self.members:
            restart(member, new('edited'), Member.kill)
            self.assertIn('for the row 3000', member.log.read_text())
        wait_until('the finding is in the log', lambda: 'differs from' in said(first, 'call', 'count_city', 'Rome'))
        first.run('migrate')
        first.run('call', 'count_city', 'Rome')
        self.assertEqual(first.run('get', 'counts', 'Rome').strip(), '1')
        self.check_agreement()


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
