#!/usr/bin/env python3
"""Runs an application with declared tables on release 1.1 and on this build, with the same files and in one cluster.

usage: schema_upgrade.py OLD NEW [TEST...], where OLD and NEW are builds of accounts.cpp
"""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import contents
from program import Member, Program, free_ports, wait_until

ROWS = 600
LARGE = 3_000_000_000
TRUNCATED = LARGE - 2**32
ADMIN = 2


def old(version):
    return Program(sys.argv[1], {'VERSION': version})


def new(version):
    return Program(sys.argv[2], {'VERSION': version})


def attempt(member, verb, *words):
    return member.program.attempt(verb, '-c', member.address, *words)


def account(member, number):
    return json.loads(member.run('get', 'accounts', number))


def restart(member, program, end=Member.close):
    end(member)
    member.start(program)
    member.wait()
    settle(member)


def settle(member):
    """After a command through this member, the cluster knows its program."""
    member.run('call', 'fill', 0)


def lead(member):
    def leads():
        attempt(member, 'transfer', member.address)
        return member.status()['role'] == 'leader'
    wait_until(f'{member.directory.name} leads', leads)


def fail_a_timer(member):
    member.run('call', 'count_soon', 'Oslo')
    wait_until('the timer has found no index', lambda: 'count_city' in member.log.read_text())


class Case(unittest.TestCase):
    def setUp(self):
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.members = []

    def add(self, program, *options, port=None):
        directory = self.files / f'member{len(self.members)}'
        self.members.append(self.enterContext(Member(program, directory, *options, port=port)))
        return self.members[-1]

    def add_upgraded(self, program, *options):
        """Returns an only member whose database the old release has created, so that it keeps the old format."""
        member = self.add(old('first'))
        member.wait()
        member.options += options
        restart(member, program)
        return member

    def cluster(self, *releases):
        ports = free_ports(len(releases))
        # A database that the new release has created alone has a format that the old one cannot open.
        founders = releases if old in releases else (old, *releases[1:])
        for release, port in zip(founders, ports):
            self.add(release('first'), '--cluster', ','.join(f'127.0.0.1:{one}' for one in ports), port=port)
        for member in self.members:
            member.wait()
            settle(member)
        if founders != releases:
            restart(self.members[0], new('first'))
        lead(self.members[0])
        self.members[0].run('call', 'fill', ROWS)
        self.members[0].run('migrate')
        self.members[0].run('call', 'appoint_later', 3600, 1, ADMIN)
        return list(self.members)

    def contents_of(self, member):
        file = self.files / 'backup'
        file.unlink(missing_ok=True)
        member.run('backup', file)
        return contents.of_file(file)

    def check_never_diverged(self, member):
        """A member that differs gets a copy from the leader, and would then look correct."""
        self.assertFalse((member.directory / 'quarantine').exists())
        self.assertFalse((member.directory / 'state/diverged').exists())
        self.assertNotIn('diverge', member.log.read_text())

    def check_agreement(self):
        def at_one_entry():
            for member in self.members:
                member.wait()
            found = [self.contents_of(member) for member in self.members]
            return len({one['index'] for one in found}) == 1 and found
        found = wait_until('all have applied the same entries', at_one_entry)
        for member, one in zip(self.members, found):
            self.assertEqual(one['digest'], found[0]['digest'])
            self.assertTrue(one == found[0])
            self.check_never_diverged(member)
        return found[0]


class Files(Case):
    def test_the_log_of_a_killed_member_has_the_same_effects(self):
        member, = self.cluster(old)
        restart(member, old('wider'))
        member.run('call', 'set_balance', 7, LARGE)
        fail_a_timer(member)
        member.run('call', 'tick')
        words = member.program.path, 'migrate', '-c', member.address, '--rows-per-second', '1'
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as caller:
            progress = caller.stderr.readline()
            caller.kill()
        self.assertRegex(progress, rf'widened: \d+ of {ROWS} rows')
        before = self.contents_of(member)
        settle(member)
        member.kill()

        shutil.copytree(member.directory, self.files / 'log', symlinks=True)
        (self.files / 'log/state').unlink()
        new('wider').run('replay', self.files / 'log', self.files / 'replayed', '--index', before['index'])
        replayed = contents.of_file(self.files / 'replayed/state/data.mdb')
        self.assertEqual(replayed['digest'], before['digest'])
        self.assertTrue(replayed == before)

        restart(member, new('wider'), Member.kill)
        self.assertIn(('layout', 'running'), [(step['kind'], step['state']) for step in member.status()['steps']])
        member.run('timers', 'cancel', '--command', 'tick')
        member.run('migrate')
        self.assertEqual(account(member, 7)['balance'], TRUNCATED)
        self.assertRegex(member.run('timers'), r'\A.* appoint  \[1, 2\]\n\Z')
        self.assertEqual(member.run('ls', 'counts'), '')
        member.close()
        member.program.run('doctor', member.directory)

    def test_the_old_release_opens_what_the_new_one_has_migrated(self):
        member, = self.cluster(new)
        for version in 'first', 'wider', 'dropped':
            restart(member, new(version))
            member.run('migrate')
            before = self.contents_of(member)
            restart(member, old(version))
            after = self.contents_of(member)
            self.assertTrue((after['tables'], after['timers']) == (before['tables'], before['timers']))
            self.assertEqual(member.run('migrate'), 'There is nothing to do.\n')
            member.run('call', 'appoint', 3, ADMIN)


class MixedVoters(Case):
    def roll_out(self, version, releases):
        for member, release in zip(self.members, releases):
            restart(member, release(version))
            lead(self.members[0])
            for number, caller in enumerate(self.members):
                caller.run('call', 'appoint', 3 * number, ADMIN)
                caller.run('call', 'appoint_later', 0, 3 * number, 0)
            self.check_without_copies()

    def check_without_copies(self):
        found = self.check_agreement()
        self.assertEqual([member.status()['snapshots_installed'] for member in self.members], [0, 0, 0])
        return found

    def check_life(self, *releases):
        leader, other, _ = self.cluster(*releases)
        self.roll_out('wider', releases)
        for number, caller in enumerate(self.members):
            for member, release in zip(self.members, releases):
                answer = attempt(member, 'call', '--request-id', f'large {number}', 'set_balance', number, LARGE)
                self.assertEqual('was cut off' in answer.stdout + answer.stderr, release is new, answer)
            self.assertEqual(account(caller, number)['balance'], TRUNCATED)
        for release in old, new:  # the old one ignores what the new one remembers for retries
            restart(self.members[releases.index(new)], release('wider'))
        lead(leader)
        fail_a_timer(leader)
        self.assertEqual(len(self.check_without_copies()['timers']), 1)
        other.run('migrate')
        leader.run('call', 'set_balance', 7, LARGE)
        self.assertEqual(account(other, 7)['balance'], LARGE)
        self.assertEqual(len(self.check_without_copies()['tables']['accounts.by_city']), ROWS)

        self.roll_out('dropped', releases)
        leader.run('migrate')
        self.assertEqual(self.check_without_copies()['tables']['accounts.by_rank'], [])

        for member in leader, other:
            for words in ('timers', 'cancel', '--command', 'appoint'), ('migrate', '--rebuild', 'accounts.by_name'):
                refused = new('first').attempt(*words, '-c', member.address)
                self.assertEqual(refused.returncode, 1, refused.stdout)
                self.assertIn('1.2', refused.stderr)
        self.assertEqual(len(self.check_without_copies()['timers']), 1)

    def test_the_old_release_leads(self):
        self.check_life(old, new, new)

    def test_the_new_release_leads(self):
        self.check_life(new, old, old)


class NewEntries(Case):
    def new_work(self, member):
        """Does what release 1.1 would do differently or not at all, and yields after each part."""
        attempt(member, 'call', 'set_balance', 7, LARGE)
        yield
        fail_a_timer(member)
        yield
        member.run('migrate')
        yield
        member.run('migrate', '--rebuild', 'accounts.by_name')
        yield
        self.assertEqual(member.run('timers', 'cancel', '--command', 'appoint'), 'Cancelled 1 timer.\n')
        yield

    def with_old_learner(self):
        leader, = self.cluster(new)
        restart(leader, new('wider'))
        learner = self.add(old('wider'), '--join', leader.address, '--learner')
        learner.wait()
        settle(learner)
        return leader, learner

    def test_an_old_learner_agrees_and_can_become_a_voter(self):
        leader, learner = self.with_old_learner()
        for _ in self.new_work(leader):
            self.check_agreement()
        self.assertGreater(learner.status()['snapshots_installed'], 0)
        leader.run('promote', '--yes', learner.address)
        lead(learner)
        leader.run('call', 'appoint', 3, ADMIN)
        self.check_agreement()

    def test_an_old_learner_stops_before_a_move_and_goes_on_after_its_upgrade(self):
        leader, learner = self.with_old_learner()
        restart(leader, new('moved'))
        leader.run('migrate')
        causes = 'format 7', 'customers'  # for a snapshot from during the move, and for a later one
        wait_until('the learner says why it cannot go on', lambda: any(map(learner.log.read_text().count, causes)))
        self.check_never_diverged(learner)
        restart(learner, new('moved'), Member.kill)
        self.assertEqual(len(self.check_agreement()['tables']['customers']), ROWS)

    def test_a_voter_that_is_rolled_back_agrees(self):
        leader, _, third = self.cluster(new, new, new)
        for member in self.members:
            restart(member, new('wider'))
        lead(leader)
        copies = 0
        for _ in self.new_work(leader):
            third.wait()
            restart(third, old('wider'), Member.kill)
            self.check_agreement()
            copies += third.status()['snapshots_installed']
            restart(third, new('wider'))
        self.assertGreater(copies, 0)
        self.assertEqual(account(third, 7)['balance'], 7)
        self.check_agreement()


class Rules(Case):
    def widened(self, *releases):
        for member, release in zip(self.cluster(*releases), releases):
            restart(member, release('wider'))
        self.members[0].run('migrate')
        return list(self.members)

    def test_rules_wait_for_an_old_voter(self):
        leader, other, last = self.widened(new, new, old)
        for member in leader, other:
            restart(member, new('ruled'))
        lead(leader)
        self.assertEqual(attempt(leader, 'migrate').returncode, 1)
        leader.run('call', 'set_balance', 7, -1)
        self.assertNotIn('accounts.deposits', self.check_agreement()['tables'])
        restart(last, new('ruled'))
        self.assertIn('the row 7 of accounts does not pass', attempt(leader, 'migrate').stderr)
        leader.run('call', 'set_balance', 7, 1)
        leader.run('migrate')
        self.assertEqual(len(self.check_agreement()['tables']['accounts.deposits']), 2)

    def test_an_old_learner_stops_before_a_rule_and_an_old_client_goes_on(self):
        leader, = self.widened(new)
        learner = self.add(old('wider'), '--join', leader.address, '--learner')
        learner.wait()
        settle(learner)
        restart(leader, new('ruled'))
        leader.run('migrate')
        client = old('wider')
        self.assertIn('violated', client.attempt('call', '-c', leader.address, 'set_balance', 7, -1).stderr)
        client.run('call', '-c', leader.address, 'set_balance', 7, 70)
        self.assertEqual(json.loads(client.run('get', '-c', leader.address, 'accounts', 7))['balance'], 70)
        wait_until('the learner says why it cannot go on', lambda: 'format 7' in learner.log.read_text())
        self.check_never_diverged(learner)
        restart(learner, new('ruled'), Member.kill)
        self.check_agreement()

    def test_the_old_release_opens_a_database_only_without_rules(self):
        member, = self.widened(new)
        restart(member, new('ruled'))
        member.run('migrate')
        member.close()
        member.start(old('wider'))
        wait_until('it has refused the format', lambda: 'format 7' in member.log.read_text())
        restart(member, new('unruled'), Member.kill)
        member.run('migrate')
        restart(member, old('wider'))
        member.run('call', 'set_balance', 7, -1)
        self.check_never_diverged(member)

    def test_the_old_release_uses_an_archive_from_the_first_backup_without_rules(self):
        archive, restored = self.files / 'archive', self.files / 'restored'
        member = self.add_upgraded(new('ruled'), '--journal', archive, '--set', 'journal_interval=10ms')
        member.run('migrate')
        member.run('consumer', 'create', 'reader', '--table', 'accounts')
        member.run('call', 'fill', ROWS)
        restart(member, new('unruled'))
        member.run('migrate')
        dropped, usual = member.status()['applied_index'], member.options
        member.options += '--set', 'journal_backup_interval=1s'
        restart(member, new('unruled'))

        def has_newer_backup():
            member.run('call', 'set_balance', 7, 1)
            return any(int(file.name[:16]) > dropped for file in archive.rglob('*.backup'))
        wait_until('there is a newer backup', has_newer_backup)
        member.run('follow', 'reader', '--once')
        member.options = usual
        restart(member, old('wider'))
        member.run('call', 'set_balance', 7, -1)
        wait_until('the consumer goes on', lambda: '"balance":-1' in member.run('follow', 'reader', '--once'))
        member.close()
        self.assertIn('format version 2', member.program.attempt('verify', archive).stdout)
        new('unruled').run('verify', archive)
        member.program.run('restore', archive, restored)
        with Member(old('wider'), restored) as copy:
            copy.wait()
            self.assertEqual(account(copy, 7)['balance'], -1)


class SortedRuns(Case):
    def begin_building(self, release):
        """Returns a member whose build of by_name has begun, and advances very slowly."""
        member = self.add_upgraded(release('first'))
        member.run('call', 'fill', ROWS)
        member.run('call', 'tick')
        for pace in '200', '1':
            words = member.program.path, 'migrate', '-c', member.address, '--rows-per-second', pace
            with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as caller:
                is_building = any('by_name' in progress for progress in caller.stderr)
                caller.kill()
            self.assertTrue(is_building)
        return member

    def finish(self, member):
        member.run('timers', 'cancel', '--command', 'tick')
        member.run('migrate')
        tables = self.check_agreement()['tables']
        self.assertEqual([len(tables['accounts.' + index]) for index in ('by_name', 'by_rank')], [ROWS, ROWS])

    def test_a_build_of_the_old_release_completes(self):
        member = self.begin_building(old)
        restart(member, new('first'), Member.kill)
        self.assertEqual(member.status()['steps'][0]['state'], 'running')
        self.assertNotIn('flotilla:sorting', self.contents_of(member)['tables'])
        self.finish(member)
        member.close()
        member.program.run('doctor', member.directory)

    def test_the_old_release_opens_a_database_only_after_its_sorted_build(self):
        member = self.begin_building(new)
        member.close()
        member.start(old('first'))
        wait_until('it has refused the format', lambda: 'format 7' in member.log.read_text())
        restart(member, new('first'), Member.kill)
        self.finish(member)
        restart(member, old('first'))
        member.close()
        member.program.run('doctor', member.directory)

    def test_an_old_learner_stops_before_a_log_structured_index_and_an_old_client_goes_on(self):
        leader, = self.cluster(new)
        restart(leader, new('wider'))
        leader.run('migrate')
        learner = self.add(old('wider'), '--join', leader.address, '--learner')
        learner.wait()
        settle(learner)
        restart(leader, new('runs'))
        leader.run('migrate')
        old('wider').run('call', '-c', leader.address, 'set_balance', 7, 70)
        self.assertEqual(json.loads(old('wider').run('get', '-c', leader.address, 'accounts', 7))['balance'], 70)
        wait_until('the learner says why it cannot go on', lambda: 'format 7' in learner.log.read_text())
        self.check_never_diverged(learner)
        restart(learner, new('runs'), Member.kill)
        self.check_agreement()
        learner.close()
        learner.program.run('doctor', learner.directory)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
