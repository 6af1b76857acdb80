#!/usr/bin/env python3
"""The verbs that an operator needs when something has gone wrong.

usage: repairs_test.py PROGRAM [-k PART_OF_A_NAME]
"""
import contextlib
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
from program_case import Member, ProgramCase, wait_until


def both_vote(member, *credentials):
    return [one['voter'] for one in json.loads(member.run('members', '--json', *credentials))] == [True, True]


class Repairs(ProgramCase):
    def check_recovery_without_synced(self, survivor, *lost):
        survivor.run('put', 'accounts', 'alice', '90')
        for member in (survivor, *lost):
            member.kill()
        synced = survivor.directory / 'log/synced'
        synced.unlink()
        self.assertIn('flotilla recover', ' '.join(self.program.attempt('doctor', survivor.directory).stdout.split()))
        unconfirmed = self.program.attempt('recover', '--ignore-answers', survivor.directory)
        self.assertIn('log/synced is missing', unconfirmed.stdout)
        self.assertFalse(synced.exists())
        self.program.run('recover', '--yes', '--ignore-answers', survivor.directory)
        survivor.start(self.program)
        survivor.wait()
        self.assertEqual(survivor.run('get', 'accounts', 'alice'), '90\n')

    def test_recover_accepts_a_last_survivor_that_lacks_synced(self):
        survivor = self.member('survivor')
        lost = self.member('lost', '--join', survivor.address)
        wait_until('both vote', lambda: [one['voter'] for one in survivor.status()['members']] == [True, True])
        self.check_recovery_without_synced(survivor, lost)

    def test_the_replacement_of_a_learner_is_a_learner(self):
        voter = self.member('voter')
        old, new = (self.member(name, '--join', voter.address, '--learner') for name in ('old', 'new'))
        old.kill()
        voter.run('replace', '--yes', old.address, new.address)
        members = {one['address']: one['voter'] for one in voter.status()['members']}
        self.assertEqual(members, {voter.address: True, new.address: False})

    def test_recover_does_not_count_a_member_that_lacks_synced_for_the_majority(self):
        self.check_recovery_without_synced(self.member('alone'))

    def test_recover_refuses_a_log_that_lacks_synced_and_is_damaged(self):
        member = self.member('damaged')
        member.close()
        (member.directory / 'log/synced').unlink()
        with open(min(member.directory.glob('log/*.seg')), 'r+b') as segment:
            segment.write(b'damage')
        self.assertEqual(self.program.attempt('recover', '--yes', member.directory).returncode, 1)
        self.assertFalse((member.directory / 'log/synced').exists())

    def test_a_failed_recovery_does_not_let_a_member_that_lacks_synced_start(self):
        member = self.member('blocked')
        member.close()
        (member.directory / 'log/synced').unlink()
        no_room = ['sh', '-c', 'trap "" XFSZ; exec prlimit --fsize=32 "$@"', 'sh']  # only log/synced is that small
        ran = subprocess.run([*no_room, self.program.path, 'recover', '--yes', member.directory], capture_output=True)
        self.assertIn(b'unfinished_recover', ran.stderr)
        self.assertEqual(self.program.attempt('doctor', member.directory).returncode, 1)

    def test_a_member_with_a_garbled_synced_starts_only_after_a_recovery(self):
        member = self.member('garbled')
        member.kill()
        (member.directory / 'log/synced').write_bytes(b'?' * 68)
        self.assertIn('may have lost its end', self.refusal('serve', member.directory))
        self.assertIn('log/synced is missing or damaged', self.program.run('recover', '--yes', member.directory))
        member.start(self.program)
        member.wait()

    def salvage(self, member):
        self.assertIn('flotilla recover', ' '.join(self.program.attempt('doctor', member.directory).stdout.split()))
        self.assertIn('--salvage', self.program.attempt('recover', '--yes', member.directory).stderr)
        self.program.run('recover', '--yes', '--salvage', member.directory)
        member.start(self.program)
        member.wait()

    def test_salvage_keeps_the_entries_before_the_damage_and_the_old_log(self):
        member = self.member('rotten')
        for value in ('first', 'second', 'third'):
            member.run('put', 't', 'key', value)
        member.kill()
        segment = min(member.directory.glob('log/*.seg'))
        rotten = segment.read_bytes().replace(b'second', b'sekond')
        segment.write_bytes(rotten)
        self.salvage(member)
        self.assertEqual(member.run('get', 't', 'key'), 'first\n')
        self.assertTrue(min(member.directory.glob('log.damaged.*/*.seg')).read_bytes() == rotten)
        self.assertEqual(self.member('joined', '--join', member.address).run('get', 't', 'key'), 'first\n')

    def test_a_member_that_loses_its_log_stops_and_saves_every_acknowledged_command(self):
        member = self.member('robbed')
        for theft in ('rm log/*.seg', 'truncate -s0 log/*.seg', 'sed -i "" log/*.seg', 'mv log gone'):
            member.run('put', 't', 'key', theft)
            subprocess.run(theft, shell=True, cwd=member.directory, check=True)
            keys = ['key']
            with contextlib.suppress(OSError, http.client.HTTPException):  # the member may already have stopped
                if member.http('PUT', '/tables/t/late', theft)[0] < 300:
                    keys.append('late')
            wait_until('the member stops', lambda: member.process.poll() is not None)
            self.assertIn(b'the log has lost a file', member.log.read_bytes()[member.log_begin:])
            self.assertIn(b'run `flotilla recover` with their directories', member.log.read_bytes()[member.log_begin:])
            for segment in member.directory.glob('log/*.seg'):  # a copy may happen to be complete
                segment.unlink()
            self.salvage(member)
            for key in keys:
                self.assertEqual(member.run('get', 't', key), theft + '\n')

    def test_a_running_member_creates_synced_again(self):
        member = self.member('tidied')
        synced = member.directory / 'log/synced'
        synced.unlink()
        wait_until('the file is back', synced.exists)
        member.run('put', 't', 'key', 'value')
        member.kill()
        self.program.run('doctor', member.directory)

    def test_backup_and_verify_print_the_size_of_the_file(self):
        file = self.files / 'backup'
        said = self.member('saved').run('backup', file)
        size = f' {file.stat().st_size // 1024} KiB'
        self.assertIn(size, said)
        self.assertIn(size, self.program.run('verify', file))

    def test_an_interrupted_backup_does_not_block_the_next_one(self):
        unfinished = self.files / 'backup.unfinished'
        words = [self.program.path, 'backup', '-c', '127.0.0.1:1', self.files / 'backup']
        with subprocess.Popen(words) as backup:
            wait_until('it has begun', unfinished.exists)
            self.assertIn('already exists', self.program.attempt(*words[1:]).stderr)
            self.assertTrue(unfinished.exists())
            backup.terminate()
        self.assertEqual(backup.returncode, -signal.SIGTERM)
        self.assertFalse(unfinished.exists())

    def test_a_backup_does_not_replace_a_file_that_appears_while_it_runs(self):
        member, file = self.member('saved'), self.files / 'backup'
        member.close()
        with subprocess.Popen([self.program.path, 'backup', '-c', member.address, file]) as backup:
            wait_until('it has begun', (self.files / 'backup.unfinished').exists)
            file.write_text('mine')
            member.start(self.program)
        self.assertEqual((backup.returncode, file.read_bytes()[:9]), (1, b'mine'))

    def test_a_backup_does_not_replace_a_link_that_leads_nowhere(self):
        member, link = self.member('saved'), self.files / 'backup'
        link.symlink_to(self.files / 'unmounted/backup')
        self.assertIn('already exists', self.refusal('backup', '-c', member.address, link))
        self.assertTrue(link.is_symlink())

    def test_a_member_that_cannot_write_is_not_ready_and_clients_avoid_it(self):
        voter = self.member('voter')
        self.assertEqual(voter.http('PUT', '/tables/t/key', 'value')[0], 204)
        full = Member(self.program, self.files / 'full', '--join', voter.address, '--learner', '--map-size', '2MiB')
        self.enterContext(full).wait()
        for key in range(75):
            self.assertEqual(voter.http('PUT', f'/tables/t/{key}', 'x' * (1 << 20))[0], 204)
        wait_until('it is full', lambda: full.status()['unwritten'] == 'database')
        self.assertEqual(full.http('GET', '/readyz')[0], 503)
        self.assertEqual(self.program.run('get', '-c', f'{full.address},{voter.address}', 't', 'key'), 'value\n')

    def test_a_larger_limit_for_commands_also_holds_for_http(self):
        member = self.member('large', '--set', f'entry_bytes_max={16 << 20}')
        self.assertEqual(member.http('PUT', '/tables/t/key', 'x' * (9 << 20))[0], 204)

    def test_status_gives_up_waiting(self):
        ran = self.program.attempt('status', '--wait', '--timeout', 1, '-c', '127.0.0.1:1')
        self.assertEqual(ran.returncode, 3)
        self.assertIn('127.0.0.1:1 does not answer', ran.stdout)
        self.assertIn('After 1 s', ran.stderr)
        self.assertIn('Default: 120', ' '.join(self.program.run('status', '--help').split()))

    def test_status_waits_for_a_named_member_that_has_yet_to_join(self):
        first = self.member('first')
        late = self.enterContext(Member(self.program, self.files / 'late', '--join', '127.0.0.1:1'))
        wait_until('it runs', late.serves)
        both = f'{first.address},{late.address}'
        self.assertEqual(self.program.attempt('status', '--wait', '--timeout', 1, '-c', both).returncode, 3)
        late.close()
        late.options = ('--join', first.address)
        late.start(self.program)
        wait_until('it runs', late.serves)
        self.assertIn(late.address, self.program.attempt('status', '--wait', '-c', both).stdout)
        self.assertEqual(len(first.status()['members']), 2)

    def test_large_entries_do_not_make_the_log_of_a_small_database_huge(self):
        member = self.member('blobs', '--trailing-entries', '100')
        for _ in range(40):
            self.assertEqual(member.http('PUT', '/tables/blobs/one', 'x' * (1 << 20))[0], 204)
        wait_until('the log is trimmed', lambda: member.status()['first_index'] > 20)

    def grown_cluster(self):
        """Returns three voters, of which the first was started without --cluster and --join."""
        first = self.member('first')
        second, third = (self.member(name, '--join', first.address) for name in ('second', 'third'))
        for member in second, third:
            wait_until('all vote', lambda: [one['voter'] for one in member.status()['members']] == [True] * 3)
        first.run('put', 't', 'key', 'value')
        return first, second, third

    def lose_disk(self, member):
        member.kill()
        member.directory.rename(self.files / 'lost')

    def status_text(self, member):
        return ' '.join(self.program.attempt('status', '-c', member.address).stdout.split())

    def check_that_it_stays_empty(self, member):
        member.start(self.program)
        wait_until('it has decided', member.serves)
        wait_until('it could have formed a cluster', lambda: member.status()['uptime_ms'] > 1000)
        self.assertEqual(member.status()['last_index'], 0)
        self.assertIn('restart it with --join', self.status_text(member))

    def check_that_it_joins(self, member, other):
        member.kill()
        member.options = ('--join', other.address)
        member.start(self.program)
        member.wait()
        self.assertEqual(member.run('get', 't', 'key'), 'value\n')

    def test_a_first_member_that_lost_its_disk_forms_no_second_cluster(self):
        first, second, third = self.grown_cluster()
        self.lose_disk(first)
        self.check_that_it_stays_empty(first)
        self.assertEqual(self.program.run('get', '-c', f'{first.address},{second.address}', 't', 'key'), 'value\n')
        self.assertIn('restart it with --join', self.status_text(second))
        for member in first, second, third:
            member.kill()
        self.assertIn('--join', self.program.run('doctor', first.directory))
        self.check_that_it_stays_empty(first)
        for member in second, third:
            member.start(self.program)
        self.check_that_it_joins(first, second)
        wait_until('it forgets the call', lambda: not (first.directory / 'expected').exists())

    def test_a_first_member_forms_no_second_cluster_beside_a_recovered_one(self):
        first, second, third = self.grown_cluster()
        self.assertEqual(second.run('get', 't', 'key'), 'value\n')
        self.lose_disk(first)
        third.kill()
        second.kill()
        self.assertIn('--join', self.program.run('recover', '--yes', second.directory))
        second.options = ()  # so only the recovery has told it the address of the first member
        second.start(self.program)
        second.wait()
        self.check_that_it_stays_empty(first)
        self.check_that_it_joins(first, second)
        third.directory.rename(self.files / 'old')
        self.check_that_it_joins(third, second)
        wait_until('it stops calling', lambda: not (second.directory / 'former_members').exists())

    def test_a_member_joins_although_its_first_address_is_dead(self):
        first = self.member('first')
        self.member('second', '--join', f'127.0.0.1:1,{first.address}')

    def test_a_member_joins_right_after_the_leader_was_killed(self):
        first, second, third = self.grown_cluster()
        third.process.send_signal(signal.SIGSTOP)  # so the second member goes on naming the dead leader for a while
        first.kill()
        fourth = self.enterContext(Member(self.program, self.files / 'fourth', '--join', second.address))
        wait_until('it has asked', lambda: fourth.serves() and fourth.status()['no_leader'])
        third.process.send_signal(signal.SIGCONT)
        fourth.wait()

    def test_status_names_an_address_for_a_member_whose_join_address_is_gone(self):
        first, second, third = self.grown_cluster()
        self.lose_disk(third)
        third.options = ('--join', '127.0.0.1:1')
        third.start(self.program)
        wait_until('status advises it', lambda: f'restart it with --join {first.address}' in self.status_text(second))
        wait_until('the member says it', lambda: 'expects a member at this address' in self.status_text(third))

    def test_a_member_whose_files_are_deleted_stops_and_writes_them_again(self):
        member = self.member('robbed')
        thefts = ('rm state/data.mdb', 'rm state/checkpoint', 'rm state/*', 'rm -r state.1', 'rm state', 'rm node',
                  'touch other; mv other state/data.mdb', 'mkdir empty; rm -r state.1; mv -T empty state.1 || true')
        for theft, closes in (*((theft, False) for theft in thefts), (thefts[0], True)):
            with self.subTest(theft=theft, closes=closes):
                member.run('put', 't', 'key', f'{theft} {closes}')
                subprocess.run(theft, shell=True, cwd=member.directory, check=True)
                if closes:
                    member.process.terminate()
                wait_until('the member stops', lambda: member.process.poll() is not None)
                self.assertIn(b'written again', member.log.read_bytes()[member.log_begin:])
                self.program.run('doctor', member.directory)
                member.start(self.program)
                member.wait()
                self.assertEqual(member.run('get', 't', 'key'), f'{theft} {closes}\n')

    def test_a_member_whose_checkpoint_copy_is_deleted_stops_and_writes_it_again(self):
        member = self.member('robbed')

        def has_copy():
            member.http('PUT', '/tables/t/large', 'x' * 100_000)
            return list(member.directory.glob('state/checkpoint.*.mdb'))
        wait_until('a checkpoint is a copy', has_copy)
        subprocess.run('rm state/checkpoint.*.mdb', shell=True, cwd=member.directory, check=True)
        wait_until('the member stops', lambda: member.process.poll() is not None)
        member.start(self.program)
        member.wait()
        self.assertEqual(len(member.run('get', 't', 'large')), 100_001)

    def test_a_member_that_loses_its_log_and_its_database_file_saves_every_command(self):
        member = self.member('robbed')
        member.run('put', 't', 'key', 'value')
        subprocess.run('rm state/data.mdb log/*.seg', shell=True, cwd=member.directory, check=True)
        wait_until('the member stops', lambda: member.process.poll() is not None)
        self.salvage(member)
        self.assertEqual(member.run('get', 't', 'key'), 'value\n')

    def test_a_start_that_is_refused_for_an_empty_log_changes_nothing(self):
        member = self.member('emptied')
        member.run('put', 't', 'key', 'value')
        member.kill()
        subprocess.run('mv log/*.seg ..', shell=True, cwd=member.directory, check=True)
        for _ in range(2):
            member.start(self.program)
            wait_until('it is refused', lambda: member.process.poll() is not None)
        subprocess.run('mv ../*.seg log', shell=True, cwd=member.directory, check=True)
        member.start(self.program)
        member.wait()
        self.assertEqual(member.run('get', 't', 'key'), 'value\n')

    def disorder_keys(self, member):
        """Damages the open database of a member."""
        for key in 'abc':
            member.run('put', 'damaged', f'{key}-ordered', 'value')
        member.run('checkpoint')
        with open(member.directory / 'state/data.mdb', 'r+b') as file:
            for found in re.finditer(b'b-ordered', file.read()):
                os.pwrite(file.fileno(), b'z', found.start())

    def test_a_backup_of_a_damaged_database_fails(self):
        member = self.member('rotten')
        self.disorder_keys(member)
        self.assertIn('is damaged', self.program.attempt('backup', '-c', member.address, self.files / 'backup').stderr)
        self.assertFalse((self.files / 'backup').exists())

    def test_a_leader_that_is_too_damaged_to_send_its_database_gets_another_one(self):
        first = self.member('first', '--trailing-entries', '1')
        second = self.member('second', '--join', first.address)
        wait_until('both vote', lambda: [one['voter'] for one in first.status()['members']] == [True, True])

        def is_trimmed():
            self.assertEqual(first.http('PUT', '/tables/blobs/one', 'x' * (1 << 20))[0], 204)
            return first.status()['first_index'] > 1
        wait_until('the log is trimmed', is_trimmed)
        first.close()  # it also has the entries in memory
        first.start(self.program)
        first.wait()
        first.run('transfer', first.address)
        self.disorder_keys(first)
        third = self.member('third', '--join', f'{first.address},{second.address}')
        wait_until('the first member is healed', lambda: first.status()['snapshots_installed'] == 1)
        for member in first, third:
            self.assertEqual(member.run('get', 'damaged', 'b-ordered'), 'value\n')

    def test_members_that_have_their_own_data_and_a_common_list_are_not_healthy(self):
        members = self.member('one'), self.member('other')
        members[0].close()
        members[0].options = ('--cluster', ','.join(member.address for member in members))
        members[0].start(self.program)
        for member in members:
            wait_until('status reports it', lambda: 'There are two clusters' in self.status_text(member))
        self.assertIn('never merge', members[0].log.read_text())

    def test_replay_rebuilds_a_deleted_database_file(self):
        member = self.member('robbed')
        member.run('put', 't', 'key', 'value')
        member.close()
        (member.directory / 'state/data.mdb').unlink()
        self.assertIn('flotilla recover', ' '.join(self.program.attempt('doctor', member.directory).stdout.split()))
        self.assertIn('flotilla replay', ' '.join(self.program.attempt('recover', member.directory).stderr.split()))
        self.program.run('replay', member.directory, self.files / 'rebuilt')
        self.assertEqual(self.member('rebuilt').run('get', 't', 'key'), 'value\n')

    def test_doctor_reports_a_lock_file_that_prevents_a_start(self):
        member = self.member('odd')
        member.close()
        lock = member.directory / 'state/lock.mdb'
        lock.unlink()
        (lock / 'inside').mkdir(parents=True)
        self.assertEqual(self.program.attempt('doctor', member.directory).returncode, 1)

    def test_a_first_member_that_lost_its_disk_and_formed_a_second_cluster_is_not_healthy(self):
        first = self.member('first')
        second = self.member('second', '--join', first.address)
        first.kill()
        second.kill()
        first.directory.rename(self.files / 'lost')
        first.start(self.program)
        first.wait()
        second.start(self.program)
        wait_until('status reports it', lambda: f'{second.address} to another one' in self.status_text(first))

    def test_the_program_reaches_a_cluster_that_has_only_certificates(self):
        certificate, key = self.files / 'certificate', self.files / 'key'
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=member', '-keyout', key,
                        '-out', certificate], check=True, capture_output=True)
        files = ('--certificate', certificate, '--key', key, '--authority', certificate)
        member = self.member('certified', *files)
        member.run('put', *files, 'accounts', 'alice', '90')
        self.assertIn('alice', member.run('ls', *files, 'accounts'))
        self.member('second', '--join', member.address, *files)
        wait_until('both vote', lambda: both_vote(member, *files))
        member.run('compare', *files)

    def test_a_secret_in_place_of_its_file_is_not_printed(self):
        self.program.run('secret', self.files / 'secret')
        secret = (self.files / 'secret').read_text().strip()
        for words in ['status'], ['get', 't', 'k'], ['serve', self.files / 'data']:
            refused = self.program.attempt(*words, '--secret', secret)
            self.assertIn('instead of the name', ' '.join((refused.stdout + refused.stderr).split()))
            self.assertNotIn(secret, refused.stdout + refused.stderr)
            self.assertNotIn('It runs', refused.stdout)
        for option in '--http-token', '--redis-password':
            refused = self.program.attempt('serve', self.files / 'data', option, secret)
            self.assertIn('takes the name of a file', refused.stderr)
            self.assertNotIn(secret, refused.stderr)

    def test_status_reports_a_changed_secret_that_cannot_be_used(self):
        secret, copy = self.files / 'secret', self.files / 'copy'
        self.program.run('secret', secret)
        subprocess.run(['cp', '-p', secret, copy], check=True)
        member = self.enterContext(Member(self.program, self.files / 'data', '--secret', secret))
        status = lambda: self.program.attempt('status', '-c', member.address, '--secret', copy)
        wait_until('it is healthy', lambda: status().returncode == 0)
        secret.write_text('nonsense')
        wait_until('it is reported', lambda: 'previous credentials' in ' '.join(status().stdout.split()))
        secret.write_text(copy.read_text())
        wait_until('it is healthy again', lambda: status().returncode == 0)

    def test_leadership_does_not_go_to_a_member_with_a_wrong_secret(self):
        right, wrong, own = self.files / 'right', self.files / 'wrong', self.files / 'own'
        for secret in right, wrong:
            self.program.run('secret', secret)
        subprocess.run(['cp', '-p', right, own], check=True)
        first = self.member('first', '--secret', right)
        second = self.member('second', '--secret', own, '--join', first.address)
        wait_until('both vote', lambda: both_vote(first, '--secret', right))
        own.write_text(wrong.read_text())  # the connections for Raft stay open
        wait_until('it has the wrong secret', lambda: self.program.attempt('members', '-c', second.address, '--secret', wrong).returncode == 0)
        for named in [second.address], []:
            self.assertIn('Nothing was changed', ' '.join(self.program.attempt('transfer', *named, '-c', first.address, '--secret', right).stderr.split()))

    def test_a_follower_that_cannot_dial_the_leader_is_not_ready(self):
        old, new, own = self.files / 'old', self.files / 'new', self.files / 'own'
        for secret in old, new:
            self.program.run('secret', secret)
        subprocess.run(['cp', '-p', old, own], check=True)
        token = self.files / 'token'
        self.program.run('secret', token)
        first = self.member('first', '--secret', own, '--http-token', token)
        second = self.member('second', '--secret', old, '--join', first.address)
        wait_until('both vote', lambda: both_vote(first, '--secret', old))
        own.write_text(new.read_text())  # the connections for Raft stay open
        members = lambda: self.program.attempt('members', '-c', first.address, '--secret', new)
        wait_until('it has the new secret', lambda: members().returncode == 0)
        first.http('POST', '/transfer', '', f'Authorization:Bearer {token.read_text().strip()}')
        wait_until('it is not ready', lambda: 'cannot pass commands on' in first.http('GET', '/readyz')[1])
        self.assertEqual(first.http('GET', '/readyz')[0], 503)
        own.write_text(old.read_text())
        wait_until('it is ready again', lambda: first.http('GET', '/readyz')[0] == 200)

    def test_status_waits_for_a_restarted_member_that_cannot_dial_the_leader(self):
        old, both, own = self.files / 'old', self.files / 'both', self.files / 'own'
        for secret in old, both, own:
            self.program.run('secret', secret)
        both.write_text(old.read_text() + own.read_text())
        first = self.member('first', '--secret', old)
        second = self.member('second', '--secret', old, '--join', first.address, '--learner')
        second.kill()
        own.write_text(own.read_text() + old.read_text())  # it accepts the old secret, but dials with the new one
        second.options = ('--secret', own)
        second.start(self.program)
        wait_until('it runs', second.serves)
        waited = self.program.attempt('status', '--wait', '--timeout', '1', '-c', first.address, '--secret', both)
        self.assertEqual(waited.returncode, 3)

    def test_copies_of_one_directory_with_a_common_list_are_not_healthy(self):
        one, other = self.member('one'), self.member('other')
        for member in one, other:
            member.close()
            member.options = ('--cluster', f'{one.address},{other.address}')
        subprocess.run(['rm', '-r', other.directory], check=True)
        subprocess.run(['cp', '-a', one.directory, other.directory], check=True)
        for member in one, other:
            member.start(self.program)
        wait_until('status reports it', lambda: 'There are two clusters' in self.status_text(one))

    def test_a_learner_that_is_short_of_space_does_not_replace_a_voter(self):
        voter = self.member('voter')
        learner = self.member('learner', '--join', voter.address, '--learner')
        learner.close()
        learner.options = ('--set', f'disk_reserve_bytes={1 << 50}')
        learner.start(self.program)
        wait_until('it is short of space', lambda: learner.serves() and learner.status()['refusing'])
        refused = self.program.attempt('replace', '--yes', '-c', voter.address, voter.address, learner.address)
        self.assertIn('lacks space', refused.stderr)

    def test_a_leader_that_is_short_of_space_can_be_replaced(self):
        old = self.member('old')
        self.write(old, 'a')
        old.close()
        old.options = ('--disk-reserve-bytes', '1000TiB')
        old.start(self.program)
        wait_until('it refuses commands', lambda: old.serves() and old.status()['refusing'])
        new = self.member('new', '--join', old.address, '--learner')
        old.run('replace', '--yes', old.address, new.address)
        self.write(new, 'b')
        self.assertEqual(new.http('GET', '/tables/t/a')[1], 'value of a')

    def test_the_name_of_a_table_cannot_forge_a_line_of_a_report(self):
        member = self.member('forged')
        member.run('put', 'x\x1b\nverdict', 'k', 'v')
        member.run('backup', self.files / 'backup')
        self.assertIn(r'x\x1b\x0averdict', self.program.run('verify', self.files / 'backup'))

    def test_import_refuses_a_reply_that_is_nested_without_end(self):
        member = self.member('target', '--redis')
        with socket.create_server(('127.0.0.1', 0)) as source:
            source.settimeout(60)
            words = [self.program.path, 'import-redis', f'127.0.0.1:{source.getsockname()[1]}', '-c', member.address]
            with subprocess.Popen(words, stderr=subprocess.DEVNULL) as copy, source.accept()[0] as connection:
                with contextlib.suppress(OSError):
                    connection.sendall(b'*1\r\n' * 300_000)
                self.assertEqual(copy.wait(), 1)

    def test_a_follower_without_space_refuses_each_write_of_a_pipeline(self):
        first = self.member('first', '--redis')
        full = self.member('full', '--join', first.address, '--learner', '--redis', '--disk-reserve-bytes', '900000GiB')
        with socket.create_connection(('127.0.0.1', full.port), timeout=60) as client:
            client.sendall(b'set a 1\r\nsetnx lock me\r\nping\r\n')
            self.assertEqual([line[:4] for line in client.makefile('rb')], [b'-OOM', b'-OOM', b'+PON'])
        with first.redis() as client:
            self.assertEqual(client.ask('RPUSH', 'jobs', 1), b':1')
        for sent, last in ((b'blpop jobs 1', b'-OOM'), (b'multi\r\nlpop jobs\r\nexec', b'-OOM'),
                           (b'multi\r\nllen jobs\r\nexec\r\nquit', b'+OK\r')):
            with socket.create_connection(('127.0.0.1', full.port), timeout=60) as client:
                client.sendall(sent + b'\r\n')
                lines = [line[:4] for line in client.makefile('rb')]
                self.assertEqual(lines[-1], last)
        self.assertIn(b':1\r\n', lines)

    def test_the_memory_for_clients_is_an_option(self):
        with self.member('small', '--client-memory-bytes-max', '2MiB').redis() as client:
            self.assertIn(str(2 << 20), str(client.ask('CONFIG', 'GET', 'client-memory-max-bytes')))

    def test_watch_says_when_it_gets_no_news(self):
        member = self.member('watched')
        said = self.files / 'said'
        watch = self.enterContext(subprocess.Popen([self.program.path, 'watch', '-c', member.address],
                                                   stderr=self.enterContext(said.open('w'))))
        self.addCleanup(watch.kill)
        wait_until('it has begun', said.read_text)
        member.kill()
        wait_until('it says so', lambda: 'gets no news' in said.read_text())

    def test_a_silent_address_does_not_make_a_member_look_behind(self):
        leader = self.member('leader')
        follower = self.member('follower', '--join', leader.address)
        self.wait_for_voters(leader, 2)
        silent = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        addresses = f'{follower.address},127.0.0.1:{silent.getsockname()[1]}'
        with subprocess.Popen([self.program.path, 'status', '--json', '-c', addresses], stdout=subprocess.PIPE) as status:
            with silent.accept()[0]:
                self.write(follower, *range(100))
                members = json.load(status.stdout)['members']
        self.assertLess(max(one['behind'] for one in members), 50)

    def test_log_finds_redis_commands(self):
        member = self.member('redis')
        with member.redis() as client:
            for line in ('SET del 1', 'del a', 'SELECT 3', 'MULTI', 'INCR b', 'DEL b c', 'EXEC'):
                client.ask(*line.split())
        self.program.attempt('call', '-c', member.address, 'redis', '0', 'malformed')
        member.close()

        def found(name):
            return [line.split('UTC  ')[1] for line in self.program.run('log', '--command', name, member.directory).splitlines()]
        self.assertEqual(found('Del'), ['redis@2[0] DEL("a")', 'redis@2[3] DEL("b", "c")'])
        self.assertEqual(found('redis'), ['redis@2[0] SET("del", "1")', 'redis@2[0] DEL("a")', 'redis@2[3] INCR("b")',
                                          'redis@2[3] DEL("b", "c")', 'redis@2("0", "malformed")'])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
