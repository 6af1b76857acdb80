#!/usr/bin/env python3
"""`flotilla restore`, `verify` and `status` with archives that are sound, damaged or unwritable.

usage: verbs_test.py PROGRAM
"""
import datetime
import json
import re
import shutil
import sys
import unittest

import feed
from archive_case import QUICK, ArchiveCase, archived, wait_until


def time_text(microseconds, hours_east=0):
    epoch = datetime.datetime.fromtimestamp(0, datetime.timezone(datetime.timedelta(hours=hours_east)))
    return (epoch + datetime.timedelta(microseconds=microseconds)).isoformat().replace('+00:00', 'Z')


def numbers_of(file):
    """Returns the first entry if it is a volume, and then the last entry and its time."""
    return [int(number) for number in file.stem.split('-')]


def volume_with(archive, index):
    return next(file for file in archive.glob('*/*/*.journal') if numbers_of(file)[0] <= index <= numbers_of(file)[1])


def backups_in(archive):
    return sorted(archive.glob('*/*/*.backup'))


def cut(file, size):
    file.write_bytes(file.read_bytes()[:size])
    return file


def flip(file, offset):
    data = bytearray(file.read_bytes())
    data[offset] ^= 0x10
    file.write_bytes(data)
    return file


def rename(file, which, change):
    numbers = numbers_of(file)
    numbers[which] += change
    return file.rename(file.with_stem('-'.join(f'{number:016}' for number in numbers)))


# Each returns the path that a message has to name.
DAMAGES = {
    'empty': lambda file: cut(file, 0),
    'without its last byte': lambda file: cut(file, -1),
    'half': lambda file: cut(file, file.stat().st_size // 2),
    'a bit at the beginning': lambda file: flip(file, 0),
    'a bit of a version': lambda file: flip(file, max(file.read_bytes().rfind(b'FLOTBKUP'), 0) + 8),
    'a bit in the middle': lambda file: flip(file, file.stat().st_size // 2),
    'a bit at the end': lambda file: flip(file, -1),
    'the name of another entry': lambda file: rename(file, -2, 1),
    'the name of another time': lambda file: rename(file, -1, -1),
}


class Verbs(ArchiveCase):
    def put(self, members, *keys):
        """Gives each key a volume of its own, and returns the positions after them."""
        positions = []
        for key in keys:
            self.ask(members[0], 'put', 't', key, 'value')
            members[0].wait()
            positions.append(feed.state(members[0])[0])
            for member in members:
                archived(member, positions[-1].index)
        return positions

    def history(self, *names):
        """Returns the archives of a cluster that has ended, and the positions after the keys a to d."""
        members = self.cluster(self.program, names, *QUICK)
        positions = self.put(members, *'abcd')
        for member in members:
            member.close()
        return [member.archive for member in members], positions

    def failed_restore(self, archive, *words, status=1):
        parent = self.vacant('failed')
        parent.mkdir()
        done = self.program.attempt('restore', archive, parent / 'data', *words)
        self.assertEqual((done.returncode, done.stdout), (status, ''), done.stderr)
        self.assertLessEqual(set(parent.rglob('*')), {parent / 'data', parent / 'data/LOCK'})
        return ' '.join(done.stderr.split())

    def problems(self, archive):
        done = self.program.attempt('verify', archive, '--json')
        report = json.loads(done.stdout)
        self.assertEqual((done.returncode, report['sound']), (1, False), report)
        return '\n'.join(problem for cluster in report['clusters'] for problem in cluster['problems'])

    def forked(self):
        """Returns a member that has gone back to a copy of its directory, and the last time of the other branch."""
        member, = self.cluster(self.program, ['data'], *QUICK)
        member.close()
        copy = shutil.copytree(member.directory, self.files / 'copy', symlinks=True)
        member.start(self.program)
        member.wait()
        self.put([member], 'abandoned')
        member.close()
        time = self.only_span(member.archive)['last_time']
        copy.rename(self.vacant('data'))
        member.start(self.program)
        member.wait()
        self.put([member], *'abc')
        member.close()
        return member, time

    def test_the_advice_for_the_other_members_restores_the_same_branch(self):
        member, time = self.forked()
        output = self.program.run('restore', member.archive, self.vacant('first'), '--time', time_text(time))
        advice = re.search(r"restore them with (\S+) '(.+?)'", ' '.join(output.split()))
        self.assertEqual(self.restore(member.archive, *advice.groups()), self.position_in(output))

    def cold_copy(self):
        """Returns a member that has gone on after its directory was copied to `copy`."""
        member, = self.cluster(self.program, ['data'], *QUICK)
        self.put([member], 'shared')
        member.close()
        shutil.copytree(member.directory, self.files / 'copy', symlinks=True)
        member.start(self.program)
        member.wait()
        self.put([member], 'live')
        return member

    def test_a_copy_beside_the_original_is_a_conflict_until_its_folder_is_moved(self):
        member = self.cold_copy()
        first, = member.archive.glob('*/*')
        copy = self.member('copy', '--journal', member.archive, *QUICK)
        copy.wait()
        self.put([copy], 'rehearsal')
        for one in member, copy:
            wait_until('it reports the conflict',
                       lambda one=one: 'has a conflict' in self.program.attempt('status', '-c', one.address).stdout)
        copy.close()
        self.put([member], 'later')
        _, foreign, own = sorted(member.archive.glob('*/*'))
        self.assertCountEqual(re.findall(r'--branch (\S+)', self.failed_restore(member.archive)),
                              [foreign.name, own.name])
        self.assertIn('--branch', self.problems(member.archive))
        self.assertIn('--branch', self.refusal('log', member.archive))
        for folder, keys in (first, ['later', 'live', 'shared']), (foreign, ['rehearsal', 'shared']):
            self.program.run('verify', member.archive, '--branch', folder)
            self.assertIn(keys[0], self.program.run('log', member.archive, '--branch', folder.name))
            self.restore(member.archive, '--branch', folder.name, name=keys[0])
            self.assertEqual(list(self.rows(self.member(keys[0]))), keys)
        foreign.rename(self.files / 'rehearsal.journal')
        wait_until('the conflict has ended', lambda: not member.status()['journal']['failure'])
        self.assertEqual(self.restore(member.archive), self.restore(member.archive, '--branch', own.name))

    def test_a_test_copy_leaves_the_archive_and_the_cluster_alone(self):
        member = self.cold_copy()
        self.restore(member.archive, '--test-copy')
        folders = set(member.archive.glob('*/*'))
        usual = '--journal', member.archive, '--join', member.address, *QUICK
        for name, options in ('copy', ('--test-copy', *usual)), ('copy', usual), ('restored', usual):
            copy = self.member(name, *options)
            copy.wait()
            self.ask(copy, 'put', 't', 'rehearsal', 'value')
            self.assertIn('shared', self.rows(copy))
            copy.close()
        self.assertEqual(set(member.archive.glob('*/*')), folders)
        self.assertEqual(list(self.rows(member)), ['live', 'shared'])
        self.assertIn('is not a copy', self.refusal('serve', self.files / 'new', '--test-copy'))
        self.assertNotIn('several members', self.refusal('serve', member.directory, '--test-copy'))
        listed = f'{member.address},127.0.0.1:1'
        self.assertIn('would write to the copy',
                      self.refusal('serve', self.files / 'copy', '--listen', member.address, '--cluster', listed))
        self.member('copy', '--cluster', listed).wait()
        other = self.member('other', '--join', member.address, '--learner')
        other.wait()
        member.close()
        self.assertIn('several members', self.refusal('serve', member.directory, '--test-copy'))
        self.assertFalse((member.directory / 'test_copy').exists())

    def test_an_earlier_archive_that_is_merged_hides_no_later_entry(self):
        member, _ = self.forked()
        later = self.files / 'later'
        member.options = '--cluster', member.cluster, '--journal', later, *QUICK
        member.start(self.program)
        member.wait()
        self.put([member], 'newest')
        member.close()
        self.assertEqual(self.restore(self.merge(member.archive, later)), self.restore(later))
        self.assertIn('may begin later', self.program.attempt('log', later, '--since', time_text(1)).stderr)

    def test_a_restore_ends_exactly_at_its_index_or_time(self):
        # The default interval puts several entries into one volume.
        member, = self.cluster(self.program, ['data'])
        self.ask(member, 'consumer', 'create', 'clock')
        self.write(member, *'abc')
        archived(member)
        self.write(member, *'de')
        events = [json.loads(line) for line in self.ask(member, 'follow', 'clock', '--once').splitlines()]
        newest, _ = feed.state(member)
        member.close()
        archive = member.archive
        self.assertEqual(len(events), 5)
        for event in events:
            same_time = [one['index'] for one in events if one['time_us'] == event['time_us']]
            self.assertEqual(self.restore(archive, '--index', event['index']),
                             (event['index'], int(event['id'].split('.')[2], 16)))
            self.assertEqual(self.restore(archive, '--time', time_text(event['time_us'])).index, max(same_time))
            self.assertEqual(self.restore(archive, '--time', time_text(event['time_us'] - 1, 2)).index,
                             min(same_time) - 1)
        span = self.only_span(archive)
        self.assertGreaterEqual(span['last_index'], newest.index)
        self.assertEqual(self.restore(archive).index, span['last_index'])
        for end, beyond, refusal in (('first', -1, 'no sound backup'), ('last', 1, 'ends before that moment')):
            index, time = span[f'{end}_index'], span[f'{end}_time']
            self.assertEqual(self.restore(archive, '--index', index).index, index)
            self.assertIn(self.restore(archive, '--time', time_text(time)).index,
                          [index] if end == 'last' else range(index, events[0]['index']))
            self.assertIn(refusal, self.failed_restore(archive, '--time', time_text(time + beyond)))
            if index + beyond > 0:
                self.assertIn(refusal, self.failed_restore(archive, '--index', index + beyond))
        self.restore(archive, '--index', events[1]['index'])
        self.assertEqual(self.rows(self.member('restored')), {'a': 'value of a', 'b': 'value of b'})

    def test_wrong_arguments_restore_nothing(self):
        (archive,), _ = self.history('data')
        for words in (['--index', 0], ['--index', -1], ['--index', 2**64], ['--time', 'noon'],
                      ['--time', '2027-02-30T00:00:00Z'], ['--index', 5, '--time', time_text(0)]):
            self.failed_restore(archive, *words, status=64)
        self.assertIn('ends before', self.failed_restore(archive, '--index', 2**63 - 1))
        self.assertIn('no sound backup', self.failed_restore(archive, '--time', time_text(0)))
        self.assertIn('needs a backup', self.failed_restore(archive, '--reset-time'))
        self.assertIn('need an archive', self.failed_restore(backups_in(archive)[0], '--index', 5))
        self.assertIn('no archive', self.failed_restore(self.files / 'data/log'))
        self.assertIn('no archive', self.refusal('verify', self.files / 'data/log'))
        self.refusal('restore', archive, self.files / 'data', '--index', self.only_span(archive)['first_index'])
        self.assertEqual(list(self.rows(self.member('data'))), list('abcd'))

    def test_a_damaged_file_is_named_and_only_another_copy_replaces_it(self):
        archives, (before, hit, _, goal) = self.history('n1', 'n2')
        kinds = {'volume': lambda archive: volume_with(archive, hit.index),
                 'backup': lambda archive: backups_in(archive)[0]}
        for kind, find in kinds.items():
            for name, damage in DAMAGES.items():
                with self.subTest(kind=kind, damage=name):
                    archive = self.merge(archives[0])
                    file = str(damage(find(archive)))
                    self.assertIn(file, self.problems(archive))
                    self.assertIn(file, self.failed_restore(archive))
                    if kind == 'volume':
                        self.assertEqual(self.restore(archive, '--index', before.index), before)
                    warned = []
                    for own in archives:  # a restore prefers one of them
                        archive = self.merge(*archives)
                        file = str(damage(archive / find(own).relative_to(own)))
                        done = self.program.attempt('restore', archive, self.vacant('restored'), '--index', goal.index)
                        self.assertEqual(self.position_in(done.stdout + done.stderr), goal)
                        warned.append(file in done.stderr)
                    self.assertIn(file, self.problems(archive))
                    self.assertTrue(any(warned) or 'name' in name, 'no restore has named the file')

    def test_a_missing_file_is_named_and_only_another_copy_replaces_it(self):
        (own, other), positions = self.history('n1', 'n2')
        for position in positions[:-1]:
            archive = self.merge(own)
            file = volume_with(archive, position.index)
            first, last, _ = numbers_of(file)
            file.rename(file.with_suffix('.old'))
            self.assertIn(f'entries {first} to {last} are missing in {file.parent}', self.problems(archive))
            self.assertIn(f'entry {first} is missing in {file.parent}', self.failed_restore(archive))
            self.assertIn(f'entry {first}', self.failed_restore(archive, '--time', time_text(numbers_of(file)[2])))
            self.merge(own, other)
            file.unlink()
            self.assertIn(str(file.parent), self.program.attempt('verify', archive).stdout)
            self.assertEqual(self.restore(archive, '--index', positions[-1].index), positions[-1])
        backup, = backups_in(self.merge(own))
        backup.unlink()
        self.assertIn('no sound backup', self.problems(archive))
        self.assertIn('no sound backup', self.failed_restore(archive))
        self.merge(own, other)
        backup.unlink()
        self.assertEqual(self.restore(archive, '--index', positions[-1].index), positions[-1])

    def test_a_damaged_newest_volume_fails_the_restore_of_the_newest_entry(self):
        (archive,), _ = self.history('data')
        file = cut(max(archive.glob('*/*/*.journal')), -1)
        self.assertIn(str(file), self.problems(archive))
        self.assertIn(str(file), self.failed_restore(archive))
        self.program.run('restore', archive, self.files / 'failed/data', '--index', numbers_of(file)[0] - 1)

    def test_an_older_backup_replaces_one_that_is_damaged_or_claims_an_earlier_time(self):
        member, = self.cluster(self.program, ['data'], *QUICK, '--set', 'journal_backup_interval=1s')
        wait_until('there is a second backup', lambda: self.put([member], 'a') and len(backups_in(member.archive)) > 1)
        member.close()
        archive = self.merge(member.archive)
        backup = flip(backups_in(archive)[-1], 5000)
        done = self.program.attempt('restore', archive, self.vacant('restored'))
        self.assertIn(str(backup), done.stderr)
        self.assertEqual(self.position_in(done.stdout), self.restore(member.archive))
        self.merge(member.archive)
        earlier = time_text(numbers_of(rename(backup, -1, -1))[-1])
        self.assertEqual(self.restore(archive, '--time', earlier), self.restore(member.archive, '--time', earlier))

    def test_an_archive_with_several_clusters_needs_a_choice(self):
        (archive,), positions = self.history('data')
        old, = (folder.name for folder in archive.iterdir())
        self.restore(archive, '--index', positions[0].index, name='data')
        member, = self.cluster(self.program, ['data'], *QUICK)
        new = member.status()['cluster_id']
        position, = self.put([member], 'z')
        member.close()
        self.assertCountEqual(re.findall(r'--cluster-id (\w+)', self.failed_restore(archive)), [old, new])
        self.assertIn('1' * 32, self.failed_restore(archive, '--cluster-id', '1' * 32))
        report = json.loads(self.program.run('verify', archive, '--json'))
        self.assertCountEqual([one['cluster_id'] for one in report['clusters']], [old, new])
        for cluster, keys in ((old, 'abcd'), (new, 'az')):
            self.restore(archive, '--cluster-id', cluster, name=keys)
            self.assertEqual(list(self.rows(self.member(keys))), list(keys))
        file = cut(max(archive.glob(f'{old}/*/*.journal')), -1)
        self.assertIn(str(file), self.problems(archive))
        self.program.run('verify', archive, '--cluster-id', new)
        self.assertEqual(self.restore(archive, '--cluster-id', new, '--index', position.index), position)

    def test_members_that_restore_one_entry_from_different_backups_form_one_cluster(self):
        names = ['n1', 'n2', 'n3']
        members = self.cluster(self.program, names, *QUICK)
        old = members[0].status()['cluster_id']
        for member, key in zip(members[1:], 'ab'):
            self.put(members, key)
            member.close()
            self.vacant(member.archive.name)
            shutil.rmtree(member.directory / 'journal_spool')
            member.start(self.program)
            member.wait()
        _, goal, _ = self.put(members, *'cde')
        self.assertGreater(len({backups_in(member.archive)[0].name for member in members}), 1)
        for member in members:
            member.kill()
        for member in members:
            self.assertEqual(self.restore(member.archive, '--index', goal.index, name=member.directory.name), goal)
        members = self.cluster(self.program, names, *QUICK)
        new, = {member.status()['cluster_id'] for member in members}
        self.assertNotEqual(new, old)
        self.put(members, 'z')
        for member in members:
            self.assertEqual([key.decode() for table, key in feed.state(member)[1] if table == b't'], list('abcdz'))
        self.ask(members[0], 'compare')

    def test_the_status_names_a_forgotten_consumer_and_a_removal_warns_of_the_last_copy(self):
        member, = self.cluster(self.program, ['data'], *QUICK, '--set', 'journal_backup_interval=1s',
                               '--set', 'journal_age_max=1ms')
        self.ask(member, 'consumer', 'create', 'forgotten')
        wait_until('the status names it', lambda: self.put([member], 'a') and
                   'consumer forgotten keeps expired files' in ' '.join(self.ask(member, 'status').split()))
        self.assertIn('_holds_expired_files{consumer="forgotten"} 1', member.http('GET', '/metrics')[1])
        other = self.member('other', '--join', member.address, '--learner')
        said = ' '.join(self.ask(member, 'replace', member.address, other.address, '--yes').split())
        self.assertIn('all unread events of the consumer forgotten', said)
        self.assertIn(f'only the archive of {member.address}', said)

    def test_commands_go_on_while_the_archive_is_unwritable_and_the_member_catches_up(self):
        member, = self.cluster(self.program, ['data'], *QUICK)

        def metric(name):
            return float(re.search(rf'^flotilla_journal_{name} (\S+)', member.http('GET', '/metrics')[1], re.M)[1])

        def status():
            return ' '.join(self.program.attempt('status', '-c', member.address).stdout.split())
        self.put([member], 'a')
        member.close()
        disk = member.archive.rename(self.files / 'disk')
        (self.files / 'file').touch()

        def point_at(target):
            (self.files / 'link').symlink_to(target)
            (self.files / 'link').rename(member.archive)
        point_at(disk)
        member.start(self.program)
        member.wait()
        self.put([member], 'b')
        point_at(self.files / 'file')
        self.write(member, 'c')
        wait_until('the failure shows', lambda: metric('failing') == 1)
        self.write(member, 'd')
        self.ask(member, 'checkpoint')
        self.write(member, 'e')
        position, _ = feed.state(member)
        wait_until('the delay shows', lambda: metric('behind_entries') >= 3 and metric('behind_seconds') >= 1)
        self.assertRegex(status(), rf'(?i)degraded.*The archive of {member.address} lacks \d+ entries')
        wait_until('the status names the path', lambda: str(member.archive) in status())
        wait_until('the log names the path', lambda: re.search(f'warning.*{member.archive}', member.log.read_text()))

        point_at(disk)
        archived(member, position.index)
        wait_until('all is well', lambda: metric('failing') == metric('behind_entries') == 0)
        self.assertNotIn('The archive of', status())
        self.assertEqual(metric('gaps_total'), 0)
        self.only_span(disk)
        self.assertEqual(self.restore(disk, '--index', position.index), position)
        member.close()


unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
