#!/usr/bin/env python3
"""An operator who follows the program's advice after a disaster keeps every write that any directory still has.

usage: rescue_test.py PROGRAM [-k PART_OF_A_NAME]
"""
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
from program_case import Member, ProgramCase, wait_until


class Rescue(ProgramCase):
    def check_has_all(self, name):
        member = self.member(name)
        self.assertEqual([member.http('GET', f'/tables/t/{key}')[0] for key in self.keys], [200] * len(self.keys))

    def recover(self, *words):
        return self.program.run('recover', '--yes', '--ignore-answers', *words)

    def stale_and_newer(self):
        """Returns the directories of two members of three."""
        lost = self.member('lost')
        stale, newer = (self.member(name, '--join', lost.address) for name in ('stale', 'newer'))
        self.wait_for_voters(lost, 3)
        self.write(lost, 'a')
        stale.wait()
        stale.close()
        self.write(lost, 'b')
        newer.kill()
        lost.kill()
        return stale.directory, newer.directory

    def test_the_status_notices_at_once_that_the_majority_has_stopped(self):
        leader = self.member('leader')
        others = [self.member(name, '--join', leader.address) for name in ('second', 'third')]
        self.wait_for_voters(leader, 3)
        for one in others:
            one.kill()
        self.assertIn('UNAVAILABLE', self.program.attempt('status', '-c', leader.address).stdout)

    def test_a_member_that_joins_a_cluster_without_a_leader_says_whom_to_ask(self):
        self.stale_and_newer()
        survivor = self.enterContext(Member(self.program, self.files / 'newer'))
        empty = self.enterContext(Member(self.program, self.files / 'empty', '--join', survivor.address))
        advice = f'`flotilla status -c {survivor.address}`'
        wait_until('it says so', lambda: advice in ' '.join(self.program.attempt('status', '-c', empty.address).stdout.split()))

    def test_the_kept_copy_and_a_learner_survive_the_loss_of_the_recovered_member(self):
        _, newer = self.stale_and_newer()
        self.recover(newer)
        shutil.copytree(newer, self.files / 'chosen', symlinks=True)
        chosen = self.member('chosen')
        learner = self.member('learner', '--join', chosen.address, '--learner')
        self.write(chosen, 'c')
        self.assertEqual(learner.http('GET', '/tables/t/c')[0], 200)
        chosen.kill()
        learner.close()
        self.recover(newer, learner.directory)
        self.check_has_all('learner')

    def kept_copy_and_voter(self):
        """Returns a copy from the time when a member was the only voter, and the running voter that joined later."""
        self.member('first').close()
        kept = shutil.copytree(self.files / 'first', self.files / 'kept', symlinks=True)
        first = self.member('first')
        second = self.member('second', '--join', first.address)
        self.wait_for_voters(first, 2)
        self.write(first, 'a')
        first.kill()
        return kept, second

    def test_a_copy_of_the_only_voter_is_no_part_of_a_later_majority(self):
        kept, second = self.kept_copy_and_voter()
        second.close()
        self.recover(kept, second.directory)
        self.check_has_all('second')

    def test_a_copy_of_the_only_voter_stops_when_a_member_that_it_calls_refuses_it(self):
        kept, second = self.kept_copy_and_voter()
        copy = self.enterContext(Member(self.program, kept, '--join', second.address))
        wait_until('it stops', lambda: copy.process.poll() is not None)
        self.assertTrue((kept / 'rolled_back').exists())

    def test_recover_does_not_choose_an_old_copy_for_its_term(self):
        kept, second = self.kept_copy_and_voter()
        second.close()
        for _ in range(4):  # each start raises the term
            self.member('kept').close()
        self.assertIn('have different histories', self.refusal('recover', '--yes', kept, second.directory))

    def test_recover_does_not_choose_the_copy_of_a_member_that_was_replaced(self):
        kept, second = self.kept_copy_and_voter()
        first = self.member('first')
        self.write(first, *'bcdefghijklmnopqrstuvwxyz')
        self.program.run('compact', '-c', first.address)  # so that the next member's log begins after that of the copy
        third = self.member('third', '--join', first.address)
        self.wait_for_voters(first, 3)
        self.program.run('remove', '--yes', first.status()['node_id'], '-c', second.address)
        self.write(third, 'last')
        for member in third, second:
            member.close()
        for _ in range(8):
            self.member('kept').close()
        self.assertIn('have different histories', self.refusal('recover', '--yes', kept, third.directory))

    def test_a_removal_after_the_checkpoint_is_no_second_history(self):
        first, stale, removed = self.three_voters()
        fourth = self.member('fourth', '--join', first.address)
        self.wait_for_voters(first, 4)
        self.program.run('checkpoint', '-c', first.address)
        stale.kill()
        self.program.run('remove', '--yes', removed.status()['node_id'], '-c', first.address)
        self.write(first, 'a')
        for member in first, removed, fourth:
            member.kill()
        self.assertIn('need no recovery', self.refusal('recover', first.directory, stale.directory))

    def test_recover_does_not_call_the_original_an_old_copy(self):
        members = self.three_voters()
        for member in members:
            member.close()
        for member in members:
            shutil.copytree(member.directory, f'{member.directory}.original', symlinks=True)

        def run():
            for member in members:
                member.start(self.program)
            for member in members:
                member.wait()
            for member in members:
                member.close()

        run()
        for member in members:
            member.directory.rename(f'{member.directory}.copy')
            os.rename(f'{member.directory}.original', member.directory)
        run()
        run()
        refusal = self.refusal('recover', '--yes', members[0].directory, f'{members[2].directory}.copy')
        self.assertIn('have different histories', refusal)
        self.assertNotIn('is an old copy', refusal)

    def test_recover_does_not_advise_starting_a_snapshot_of_the_only_voter(self):
        first = self.member('first')
        first.process.send_signal(signal.SIGSTOP)
        os.waitpid(first.process.pid, os.WUNTRACED)
        copy = shutil.copytree(first.directory, self.files / 'copy', symlinks=True)
        first.process.send_signal(signal.SIGCONT)
        others = [self.member(name, '--join', first.address) for name in ('second', 'third')]
        self.wait_for_voters(first, 3)
        self.write(first, 'a')
        for one in others:
            one.wait()
        for one in first, *others:
            one.kill()
        self.assertIn(f'Move {copy} away', self.refusal('recover', copy, *(one.directory for one in others)))

    def test_recover_does_not_advise_starting_an_old_copy(self):
        first = self.member('first')
        stale, newer = (self.member(name, '--join', first.address) for name in ('stale', 'newer'))
        self.wait_for_voters(first, 3)
        first.close()
        copy = shutil.copytree(first.directory, self.files / 'copy', symlinks=True)
        stale.close()
        first.start(self.program)
        first.wait()
        self.write(first, 'a')
        first.kill()
        newer.kill()
        self.assertIn(f'Move {copy} away', self.refusal('recover', copy, stale.directory, newer.directory))
        newer.start(self.program)  # the same must hold when the later start is in the database
        stale.start(self.program)
        newer.wait()
        newer.close()
        stale.close()
        self.recover(copy, newer.directory)
        self.check_has_all('newer')

    def test_a_directory_without_log_and_checkpoint_is_not_called_empty(self):
        member = self.member('young')
        self.write(member, 'a')
        member.kill()
        shutil.rmtree(member.directory / 'log')
        self.assertIn('mdb_dump', self.refusal('recover', '--yes', '--salvage', member.directory))
        (member.directory / 'node').unlink()
        self.assertIn('mdb_dump', self.refusal('recover', '--yes', '--salvage', member.directory))
        self.assertIn('a database with data', self.refusal('serve', member.directory))
        (member.directory / 'state/checkpoint').unlink()
        self.assertIn('a database with data', self.refusal('serve', member.directory))

    def test_no_signal_ends_the_rescue_of_a_deleted_file(self):
        for file in ('state/data.mdb', 'state/checkpoint', 'node'):
            member = self.member('data')
            self.write(member, file[-1])
            (member.directory / file).unlink()
            deadline = time.monotonic() + 30
            while member.process.poll() is None and time.monotonic() < deadline:
                member.process.send_signal(signal.SIGTERM)
        self.check_has_all('data')

    def test_closing_the_terminal_does_not_end_the_rescue_of_a_deleted_database(self):
        member = self.member('data')
        self.write(member, 'a')
        member.close()
        window, terminal = os.openpty()
        with open(member.log, 'a') as log:
            member.log_begin = log.tell()
            member.process = subprocess.Popen(['setsid', '--ctty', 'env', '--default-signal=HUP', *member.process.args],
                                              env=self.program.environment, stdin=terminal, stdout=log, stderr=log)
        os.close(terminal)
        member.wait()
        (member.directory / 'state/data.mdb').unlink()
        os.close(window)
        member.process.wait(30)
        self.check_has_all('data')

    def test_a_replay_suspects_the_backup_of_another_history(self):
        self.member('original').close()
        shutil.copytree(self.files / 'original', self.files / 'copy', symlinks=True)
        original, copy = self.member('original'), self.member('copy')
        self.write(original, *'abcdef')
        self.write(copy, 'x')
        copy.run('backup', self.files / 'backup')
        original.close()
        self.assertIn('another history', self.refusal('replay', '--backup', self.files / 'backup', original.directory, self.files / 'new'))

    def test_a_replay_checks_a_backup_that_ends_at_the_last_entry(self):
        self.member('original').close()
        shutil.copytree(self.files / 'original', self.files / 'copy', symlinks=True)
        original, copy = self.member('original'), self.member('copy')
        self.write(original, 'a')
        self.write(copy, 'x')
        copy.run('backup', self.files / 'backup')
        original.close()
        self.assertIn('another history', self.refusal('replay', '--backup', self.files / 'backup', original.directory, self.files / 'new'))

    def test_a_dump_of_a_replay_has_no_later_commands(self):
        member = self.member('busy')
        with ThreadPoolExecutor(30) as pool:  # commands are applied in batches
            list(pool.map(lambda key: member.http('PUT', f'/tables/t/{key}', b'v'), range(120)))
        member.close()
        sizes = []
        for index in range(40, 60):
            self.program.run('replay', '--index', str(index), member.directory, self.files / 'earlier')
            sizes.append(len(subprocess.check_output(['mdb_dump', '-s', 't', self.files / 'earlier/state'])))
            shutil.rmtree(self.files / 'earlier')
        self.assertEqual(len(set(sizes)), len(sizes))

    def test_a_directory_that_cannot_be_read_is_not_called_old(self):
        stale, newer = self.stale_and_newer()
        (newer / 'state/lock.mdb').unlink()
        (newer / 'state/lock.mdb').mkdir()
        advice = self.refusal('recover', stale, newer)
        self.assertIn('Its data may still be there', advice)
        self.assertIn('loses the commands that only it has', advice)

    def test_a_copy_never_shares_files_with_its_original(self):
        member = self.member('data')
        self.write(member, 'a')
        member.close()
        for part in 'log', 'state.1', 'state.1/data.mdb':
            with self.subTest(part):
                inside, outside = member.directory / part, self.files / 'other disk'
                inside.rename(outside)
                inside.symlink_to(outside)
                copy = shutil.copytree(member.directory, self.files / part.replace('/', '-'), symlinks=True)
                examined = self.program.attempt('doctor', copy)
                refusals = [' '.join(examined.stdout.split()), self.refusal('log', copy), self.refusal('recover', '--yes', copy)]
                inside.unlink()
                outside.rename(inside)
                for refusal in refusals:
                    self.assertIn(f'{copy / part} is a link', refusal)
                self.assertIn(f'{copy / part} is a link', self.refusal('serve', copy, '--listen', member.address))
        (member.directory / 'state.bak').symlink_to(self.files)  # not a name that Flotilla uses
        self.check_has_all('data')

    def test_a_replay_does_not_silently_end_before_the_database(self):
        member = self.member('one')
        self.write(member, 'a')
        shutil.copytree(member.directory / 'log', self.files / 'old log')
        self.write(member, 'b')
        member.close()
        shutil.rmtree(member.directory / 'log')
        (self.files / 'old log').rename(member.directory / 'log')
        self.assertIn('would lose', self.refusal('replay', member.directory, self.files / 'new', '--include-uncertain'))
        self.recover('--salvage', member.directory)
        self.check_has_all('one')

    def test_a_member_that_loses_its_log_and_its_identity_saves_every_command(self):
        member = self.member('one')
        self.write(member, 'a', 'b')
        (member.directory / 'node').unlink()
        (member.directory / 'log').rename(self.files / 'gone')
        wait_until('the member stops', lambda: member.process.poll() is not None)
        self.assertNotIn('You named no directory', self.recover('--salvage', member.directory))
        self.check_has_all('one')

    def test_only_the_newest_log_is_recommended_for_a_replay(self):
        stale, newer = self.stale_and_newer()
        os.truncate(stale / 'state/data.mdb', 4096)
        said = self.refusal('recover', stale, newer)
        self.assertIn('at least as new, so leave this directory out', said)
        self.assertNotIn('flotilla replay', said)
        os.truncate(newer / 'state/data.mdb', 4096)
        self.assertIn('at least as new', self.refusal('recover', stale, newer))
        self.assertIn(f'flotilla replay {newer} NEW --include-uncertain`', self.refusal('recover', newer, stale))
        (newer / 'log/synced').unlink()
        self.program.run('replay', newer, self.files / 'new', '--include-uncertain')
        self.check_has_all('new')

    def three_voters(self, *options):
        first = self.member('first', *options)
        others = [self.member(name, '--join', first.address, *options) for name in ('second', 'third')]
        self.wait_for_voters(first, 3)
        for member in others:
            member.run('ls')  # it now knows that all vote
        return first, *others

    def test_a_leader_that_is_restarted_at_once_is_replaced_without_a_timeout(self):
        leader, *followers = self.three_voters('--election-timeout', '60000')
        for member in followers:  # so that they never find the leader's port closed
            member.process.send_signal(signal.SIGSTOP)
        leader.kill()
        leader.start(self.program)
        wait_until('it listens again', lambda: self.listens(leader))
        for member in followers:
            member.process.send_signal(signal.SIGCONT)
        self.write(followers[0], 'a')

    @staticmethod
    def listens(member):
        with socket.socket() as probe:
            return probe.connect_ex(('127.0.0.1', member.port)) == 0

    def test_two_histories_are_not_called_a_sound_majority(self):
        self.check_two_histories(in_one_term=False)

    def test_two_histories_of_one_term_are_noticed(self):
        self.check_two_histories(in_one_term=True)

    def check_two_histories(self, in_one_term):
        first, reverted, stale = self.three_voters()
        stale.kill()
        if in_one_term:
            first.kill()
        reverted.kill() if in_one_term else reverted.close()
        shutil.copytree(reverted.directory, self.files / 'copy', symlinks=True)
        if in_one_term:
            first.start(self.program)
        reverted.start(self.program)
        reverted.wait()
        self.write(first, *'abcde')
        first.kill()
        reverted.kill()
        shutil.rmtree(reverted.directory)
        (self.files / 'copy').rename(reverted.directory)
        for member in reverted, stale:
            member.start(self.program)
        stale.wait()
        self.write(stale, *'fghij')
        stale.kill()
        reverted.kill()
        refusal = self.refusal('recover', '--yes', first.directory, stale.directory)
        self.assertIn('have different histories', refusal)
        self.assertRegex(' '.join(refusal.split()), r'highest term.* ends in term \d+ at entry \d+, .* ends in term')
        self.recover(first.directory)

    def test_a_survivor_without_its_identity_counts(self):
        stale, newer = self.stale_and_newer()
        (newer / 'node').unlink()
        self.assertIn('`node` is lost', self.recover(stale, newer))
        self.check_has_all('newer')

    def test_a_directory_without_an_identity_is_not_taken_for_one_of_another_cluster(self):
        one, other = self.member('one'), self.member('other')
        one.close()
        other.close()
        (other.directory / 'node').unlink()
        self.assertIn('another cluster', self.refusal('recover', '--yes', one.directory, other.directory))

    def test_the_database_alone_is_enough(self):
        member = self.member('one')
        self.write(member, 'a')
        member.close()
        shutil.rmtree(member.directory / 'log')
        os.truncate(member.directory / 'node', 30)
        (member.directory / 'state').unlink()
        self.assertIn('ln -s state.1', self.refusal('recover', member.directory))
        (member.directory / 'state').symlink_to('state.1')
        self.recover('--salvage', member.directory)
        self.check_has_all('one')

    def test_damage_before_the_checkpoint_loses_no_later_entry(self):
        member = self.member('one')
        self.write(member, 'early', 'a')
        member.run('checkpoint')
        self.write(member, 'b', 'c')
        member.kill()
        segment = min(member.directory.glob('log/*.seg'))
        segment.write_bytes(segment.read_bytes().replace(b'value of early', b'value of ear1y'))
        self.recover('--salvage', member.directory)
        self.check_has_all('one')

    def test_a_damaged_log_is_not_taken_for_a_short_one(self):
        stale, newer = self.stale_and_newer()
        listed = self.program.attempt('recover', newer).stdout
        last = re.search(r'last entry (\d+)', listed)[1]
        segment = min(newer.glob('log/*.seg'))
        segment.write_bytes(segment.read_bytes().replace(b'value of a', b'value of A'))
        refused = self.program.attempt('recover', '--yes', '--ignore-answers', stale, newer)
        self.assertIn('--salvage', refused.stderr)
        self.assertIn(f'reached at least entry {last} ', refused.stdout)
        self.assertFalse((newer / 'rolled_back').exists())
        self.recover('--salvage', stale, newer)

    def test_a_running_member_may_have_the_newest_log(self):
        stale, _ = self.stale_and_newer()
        os.truncate(stale / 'state/data.mdb', 4096)
        self.assertIn('Stop all members first', self.refusal('recover', stale, self.member('running').directory))
        self.assertIn('does not exist', self.refusal('recover', stale, self.files / 'mistyped'))

    def test_a_directory_that_another_has_replaced_points_to_that_one(self):
        lost = self.member('lost')
        moved, kept = (self.member(name, '--join', lost.address) for name in ('moved', 'kept'))
        self.wait_for_voters(lost, 3)
        old_id = moved.status()['node_id']
        moved.close()
        moved.directory.rename(self.files / 'unmounted')
        moved.start(self.program)
        wait_until('it is replaced', lambda: old_id not in [one['id'] for one in kept.status()['members']])
        for member in (lost, moved, kept):
            member.kill()
        self.assertIn('another directory has replaced', self.refusal('recover', '--yes', self.files / 'unmounted', kept.directory))
        self.recover(kept.directory)

    def test_an_old_copy_is_no_majority(self):
        member = self.member('one')
        member.close()
        shutil.copytree(member.directory, self.files / 'copy', symlinks=True)
        member.start(self.program)
        member.wait()
        self.write(member, 'a')
        member.close()
        (member.directory / 'node').unlink()
        self.recover(member.directory, self.files / 'copy')
        self.check_has_all('one')

    def test_a_database_that_ends_before_the_log_is_rebuilt_from_a_backup(self):
        member = self.member('one', '--set', 'segment_bytes=1048576', '--trailing-entries', '10')
        member.close()
        shutil.copytree(member.directory / 'state', self.files / 'old database')
        member.start(self.program)
        member.wait()

        def trim():
            member.http('PUT', '/tables/t/filler', 'x' * 500_000)
            member.run('checkpoint')
            return member.status()['first_index'] > 10
        wait_until('the log is trimmed', trim)
        member.run('backup', self.files / 'backup')
        self.write(member, 'a')
        member.close()
        replay = f'flotilla replay {member.directory} NEW --include-uncertain --backup FILE'
        shutil.copytree(self.files / 'old database', member.directory / 'state', dirs_exist_ok=True)
        self.assertIn(replay, self.refusal('recover', member.directory))
        for file in member.directory.glob('state/*'):
            file.unlink()
        self.assertIn(replay, self.refusal('recover', member.directory))
        (member.directory / 'node').unlink()
        self.program.run('replay', member.directory, self.files / 'new', '--include-uncertain', '--backup', self.files / 'backup')
        self.check_has_all('new')

    def redis(self, member, line):
        with socket.create_connection(member.address.split(':'), timeout=60) as connection:
            connection.sendall(f'{line}\r\n'.encode())
            return connection.recv(1000)

    def damage(self, directory, pattern, key):
        for path in directory.glob(pattern):
            with path.open('r+b') as file:
                for found in re.finditer(f'value of {key}'.encode(), file.read()):
                    os.pwrite(file.fileno(), b'V', found.start())

    def test_of_two_damaged_members_the_one_whose_log_begins_earlier_is_named(self):
        short = self.member('short', '--set', 'segment_bytes=1048576', '--trailing-entries', '10')
        whole = self.member('whole', '--join', short.address)
        self.wait_for_voters(short, 2)

        def trim():
            short.http('PUT', '/tables/t/filler', 'x' * 500_000)
            short.run('checkpoint')
            return short.status()['first_index'] > 10
        wait_until('the log is trimmed', trim)
        self.write(whole, 'a')
        for one in short, whole:
            one.run('checkpoint')
        for one in short, whole:
            one.kill()
            self.damage(one.directory, 'state/*', 'a')
        advice = f'`flotilla replay {whole.directory} NEW --include-uncertain`'
        self.assertIn(advice, self.refusal('recover', '--ignore-answers', short.directory, whole.directory))

    def test_damage_in_the_log_before_a_sound_checkpoint_does_not_give_that_checkpoint_up(self):
        member = self.member('one')
        self.write(member, 'early', 'a', 'b')
        member.run('checkpoint')
        self.write(member, 'late')
        self.damage(member.directory, 'state/data.mdb', 'late')
        self.assertIn('checksum', self.refusal('compact', '-c', member.address))
        self.damage(member.directory, 'log/*.seg', 'early')
        (member.directory / 'state/data.mdb').unlink()
        member.process.wait(60)
        self.recover('--salvage', member.directory)
        self.assertEqual(self.member('one').run('get', 't', 'late').strip(), 'value of late')

    def test_a_command_that_meets_a_damaged_value_runs_after_a_restart_from_the_checkpoint(self):
        member = self.member('one', '--redis')
        member.run('checkpoint')
        self.assertEqual(self.redis(member, 'SET a "value of a"'), b'+OK\r\n')
        self.damage(member.directory, 'state/data.mdb', 'a')
        with contextlib.suppress(ConnectionError):
            self.assertFalse(self.redis(member, 'APPEND a !').startswith(b':'))
        self.assertNotEqual(member.process.wait(60), 0)
        self.assertIn('sound', self.program.run('doctor', member.directory))
        member = self.member('one', '--redis')
        self.assertIn(b'value of a!', self.redis(member, 'MGET a'))

    def test_each_way_to_list_a_damaged_table_names_the_row(self):
        member = self.member('one')
        self.write(member, 'a')
        member.run('checkpoint')
        self.damage(member.directory, 'state/data.mdb', 'a')
        row = 'in table t at the key'
        self.assertIn(row, self.refusal('ls', '-c', member.address, 't'))
        self.assertIn(row, self.refusal('export', '-c', member.address, 't', self.files / 'rows.jsonl'))
        status, text, _ = member.http('GET', '/tables/t')
        self.assertGreaterEqual(status, 500)
        self.assertIn(row, text)

    def test_changed_results_are_not_accepted_on_a_large_database_that_is_damaged(self):
        for changed, finding in ('a', 'checksum'), ('key', 'out of order'):
            member = self.member(changed)
            self.write(member, 'a')
            member.run('put', 't', 'value of key', '1')
            member.close()
            self.damage(member.directory, 'state/*', changed)
            serve = ['serve', member.directory, '--listen', member.address, '--set', 'verify_bytes_max=0']
            self.assertIn(finding, self.refusal(*serve, '--set', 'accept_changed_replay=true'))
            self.assertIn(finding, self.refusal(*serve))

    def test_no_replay_of_a_deleted_log_is_offered(self):
        member = self.member('one')
        member.run('checkpoint')
        self.write(member, 'a')
        self.damage(member.directory, 'state/data.mdb', 'a')
        self.refusal('compare', '-c', member.address)
        (member.directory / 'log').rename(self.files / 'gone')
        member.process.wait(60)
        self.assertIn('is damaged or missing, but the data', self.refusal('recover', member.directory))

    def test_an_only_member_is_verified_at_the_address_where_it_answers(self):
        member = self.member('one', '--advertise', '127.0.0.1:1')
        self.assertIn('match their checksums', member.run('compare'))


unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
