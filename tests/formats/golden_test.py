#!/usr/bin/env python3
"""Checks this build against each set of golden files. README.md says what to do if a test fails.

usage: golden_test.py PROGRAM CLOCK_LIBRARY [-k PART_OF_A_NAME]
"""
import json
import operator
import pathlib
import re
import socket
import subprocess
import sys
import tarfile
import tempfile
import unittest

sys.dont_write_bytecode = True
import contents
import wire
import workload
from program import PATIENCE, Member, Program, wait_until
from record import BEGIN, FOLLOWER_OPTIONS, LEADER_OPTIONS, SETS, SOON, has_key, release, unread_events
from wire import ADMINISTRATION, CLIENTS, CONSENSUS, FOLLOWER, FORWARDING, HELLO, LEADER, SNAPSHOTS, number

DIRECTORIES = ('closed', 'killed', 'killed_with_copy')


def same(begin, end=None):
    return lambda old, new: old[begin:end] == new[begin:end]


def same_hello(old, new):
    """Each start draws another session, and the text of a refusal may change."""
    return same(0, 3 if old[0] else 37 + number(old, 33, 4))(old, new)


def same_append_reply(old, new):
    """One reply may acknowledge several requests."""
    return old[:25] == new[:25] and number(new, 25, 8) >= number(old, 25, 8) if old[24] else old == new


def same_heartbeat_reply(old, new):
    """A reply confirms all earlier rounds. Those before the member has dialed the leader get none of their own."""
    return len(old) == len(new) and old[:24] == new[:24] and number(new, 24, 8) >= number(old, 24, 8)


def same_presence(old, new):
    """The checksum of the commands changes when a release adds one."""
    checksum = 21 + number(old, 17, 4)
    return same(0, checksum)(old, new) and same(checksum + 4)(old, new)


# What a member must say as it did in the recording. Its other messages depend on timing.
MEMBER_MESSAGES = {
    (CONSENSUS, HELLO): same_hello, (CONSENSUS, 4): same_append_reply, (CONSENSUS, 6): same_heartbeat_reply,
    (CONSENSUS, 11): operator.eq, (CONSENSUS, 67): operator.eq, (CONSENSUS, 68): operator.eq,
    (FORWARDING, HELLO): same_hello, (FORWARDING, 2): same(0, 24),
    (SNAPSHOTS, HELLO): same_hello, (SNAPSHOTS, 3): operator.eq,
    (ADMINISTRATION, HELLO): same_hello, (ADMINISTRATION, 1): operator.eq, (ADMINISTRATION, 2): operator.eq,
    (ADMINISTRATION, 4): operator.eq, (ADMINISTRATION, 6): same_presence,
}


def field_names(answer):
    words, offset = [], 16
    while offset < len(answer):
        end = offset + 4 + number(answer, offset, 4)
        words.append(answer[offset + 4:end])
        offset = end
    return set(words[::2])


def same_answer(request_type):
    def agrees(old, new):
        if old[:12] != new[:12]:
            return False
        if number(old, 8, 4) or request_type == 12:  # the text of an error, or the size of a backup
            return True
        if request_type in (1, 6, 7):  # hello, status and metrics describe this run, and may get more fields
            return field_names(old) <= field_names(new)
        return old == new
    return agrees


def same_news(old, new):
    """Leaves out the run in the position, and the time of the only event."""
    return same(0, 24)(old, new) and same(32, 45)(old, new) and same(53)(old, new)


def with_booleans(step):
    """Over HTTP, 1.x gave the bytes of a standard command that answers yes or no. The first byte is that answer."""
    if step['words'][0] != 'http' or step['varies'] or step['failed'] or 'import' in step['words'][2]:
        return step
    status, body, *rest = step['answer']
    if not (found := re.match(r'\{"result":"\\u000([012])', body)):
        return step
    return step | {'answer': [status, f'{{"result":{json.dumps(found[1] == "1")}}}\n', *rest]}


def released_tables(member):
    """The suspension of a Redis user leaves an empty table of tokens."""
    return {name: rows for name, rows in contents.of_member(member)['tables'].items() if rows or name != 'flotilla:tokens'}


class Golden:
    """The tests for the set in self.archive."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.files = pathlib.Path(directory.name)
        with tarfile.open(self.archive) as archive:
            archive.extractall(self.files)
        self.expected = json.loads((self.files / 'expected.json').read_text())
        self.program = self.program_at(SOON)

    def program_at(self, moment):
        return Program(sys.argv[1]).at(moment, sys.argv[2], self.files)

    def member(self, name, *options, program=None):
        if (self.files / name / 'journaled').exists() and '--journal' not in options:
            options += ('--journal', self.files / f'{name}.archive')
        return Member(program or self.program, self.files / name, *options)

    def check_contents(self, found, name, *parts):
        for part in parts:
            old, new = self.expected[name][part], found[part]
            if isinstance(old, dict):
                differing = [key for key in sorted({*old, *new}) if old.get(key) != new.get(key)]
                self.assertFalse(differing, f'these parts of "{part}" differ from those of "{name}" in expected.json')
            else:
                self.assertEqual(old, new, part)

    def test_directories_open_with_their_identity_and_all_data(self):
        for name in DIRECTORIES:
            self.program.run('doctor', self.files / name)
            with self.subTest(name), self.member(name) as member:
                member.wait()
                self.assertLessEqual(self.expected['identity'].items(), member.status().items())
                self.check_contents(contents.of_member(member), name, 'tables', 'redis')
                member.run('put', 'accounts', 'upgraded', 'yes')
                member.close()
                self.program.run('doctor', member.directory)

    def check_replay(self, name, *options):
        new = self.files / f'{name}.replayed'
        told = self.program.run('replay', self.files / name, new, '--index', self.expected[name]['index'], *options)
        self.check_restored(new, name, told)

    def check_restored(self, directory, name, told):
        """A restore marks the consumers, and may suspend users, in an entry of its own. The operator undoes both."""
        self.assertRegex(told, rf"(?s)entry {self.expected[name]['index']}\b.*digest.* {self.expected[name]['digest']}")
        found = contents.of_file(directory / 'state/data.mdb')
        self.check_contents(found, name, 'timers')
        if found['index'] == self.expected[name]['index']:
            return self.check_contents(found, name, 'tables', 'digest')
        with self.member(directory.name, '--journal', directory.with_suffix('.archive')) as member:
            release(member)
            amended = {'flotilla:tokens', 'flotilla:consumers', 'redis:users'}  # timers may change the others now
            tables = {table: rows for table, rows in found['tables'].items() if table not in amended}
            tables |= {table: rows for table, rows in released_tables(member).items() if table in amended}
            return self.check_contents({'tables': tables}, name, 'tables')

    def test_the_whole_log_gives_the_same_data_and_digest(self):
        (self.files / 'closed/state').unlink()
        self.check_replay('closed')

    def test_a_checkpoint_and_the_log_give_the_same_data_and_digest(self):
        self.check_replay('killed')
        self.check_replay('killed_with_copy')

    def test_a_backup_and_the_log_give_the_same_data_and_digest(self):
        self.check_replay('killed', '--backup', self.files / 'backup')

    def test_a_backup_is_restored(self):
        self.program.run('verify', self.files / 'backup')
        self.program.run('restore', self.files / 'backup', self.files / 'restored')
        with self.member('restored') as member:
            release(member)
            self.check_contents(contents.of_member(member) | {'tables': released_tables(member)}, 'closed', 'tables', 'redis')

    def test_an_archive_gives_the_same_data_digest_and_events(self):
        if 'events' not in self.expected:
            self.skipTest('this version had no journal')
        self.program.run('verify', self.files / 'archive')
        told = self.program.run('restore', self.files / 'archive', self.files / 'restored', '--index', self.expected['closed']['index'])
        self.check_restored(self.files / 'restored', 'closed', told)
        with self.member('closed', '--journal', self.files / 'archive') as member:
            member.wait()
            wait_until('the journal goes on', lambda: member.status()['journal']['last_index'] > self.expected['closed']['index'])
            self.assertEqual(member.status()['journal']['gaps'], 0)
            self.assertEqual(unread_events(member)[:len(self.expected['events'])], self.expected['events'])

    def test_request_ids_scripts_and_passwords_still_work(self):
        with self.member('killed') as member:
            member.wait()
            requests = [step for step in self.expected['steps']
                        if step['words'][2:3] == ['/commands/put_if_absent'] and 'Idempotency-Key' in step['words'][-1]]
            self.assertTrue(requests)
            self.assertEqual(workload.run(member, requests), [with_booleans(request) for request in requests])
            self.assertEqual(member.run('ls', 'orders'), '')
            script = next(step['words'][1] for step in self.expected['steps'] if step['words'][0] == 'EVALSHA')
            with member.redis() as client:
                self.assertEqual(client.ask('EVALSHA', script, 1, 'stock', 10), b':9')
                self.assertEqual(client.ask('FCALL', 'sell', 1, 'stock'), b':8')
                self.assertEqual(client.ask('AUTH', 'writer', 'example'), b'+OK')

    def test_a_stored_timer_runs_when_it_is_due(self):
        self.assertIn('hour\0', dict(self.expected['closed']['tables']['redis:k0']))
        with self.member('closed', program=self.program_at(BEGIN + 7200)) as member:
            member.wait()
            wait_until('the timer has removed the row', lambda: not member.run('ls', 'redis:k0', 'hour'))
            self.assertTrue(member.run('ls', 'redis:k0', 'week'))

    def test_commands_give_the_same_answers(self):
        with self.member('new') as member:
            member.wait()
            for old, new in zip(self.expected['steps'], workload.run(member, self.expected['steps'])):
                self.assertEqual(with_booleans(old), new, old['words'][:5])


class OfFirstMajor(Golden):
    def database_of(self, name):
        """Returns the files of all databases in a directory, apart from their locks."""
        return {str(file): file.read_bytes() for file in (self.files / name).glob('state.*/*') if file.name != 'lock.mdb'}

    def test_a_refused_start_leaves_the_database_in_its_format(self):
        before = self.database_of('closed')
        refused = self.program.attempt('serve', self.files / 'closed', '--listen', '127.0.0.1:0', '--cluster-id', '1' * 32)
        self.assertIn('keeps its earlier format', refused.stderr)
        self.assertTrue(self.database_of('closed') == before)

    def test_a_damaged_database_is_converted_only_by_a_salvage(self):
        file = self.files / 'closed/state/data.mdb'
        key, value = next(pair for pair in self.expected['closed']['tables']['accounts'] if pair[1])
        stored = (key + value).encode('latin-1')
        file.write_bytes(file.read_bytes().replace(stored, stored[:-1] + bytes([stored[-1] ^ 1])))
        before = self.database_of('closed')
        refused = self.program.attempt('serve', self.files / 'closed', '--listen', '127.0.0.1:0')
        self.assertRegex(refused.stderr, 'in table accounts.*Nothing was changed.*--salvage')
        self.assertTrue(self.database_of('closed') == before)
        self.program.run('recover', '--yes', '--salvage', '--ignore-archive', self.files / 'closed')
        with self.member('closed') as member:
            member.wait()
            self.assertIn([key, value[:-1] + chr(ord(value[-1]) ^ 1)], contents.of_member(member)['tables']['accounts'])

    def test_recorded_members_and_clients_are_refused_with_the_reason(self):
        def told(member, *messages):
            with socket.create_connection(('127.0.0.1', member.port), timeout=PATIENCE) as connection:
                connection.sendall(bytes([messages[0].kind[0]]) + b''.join(one.raw for one in messages))
                heard = b''
                while b'members or clients of 1.x' not in heard:
                    part = connection.recv(4096)
                    self.assertTrue(part, heard)
                    heard += part
        with self.member('leader', *LEADER_OPTIONS) as member:
            member.wait()
            told(member, next(one for one in wire.load(self.files / 'requests.wire') if one.kind[1] == HELLO and not one.answers))
            asked = [one for one in wire.load(self.files / 'clients.wire') if not one.answers]
            told(member, asked[0], next(one for one in asked if one.type != 1))


class OfThisMajor(Golden):
    def play(self, player, member, address):
        """Plays the other side for the member that had this address."""
        for message in player.recorded:
            is_its_own = (message.dialed == address) == message.answers
            if is_its_own and message.kind in MEMBER_MESSAGES:
                player.expect(message, MEMBER_MESSAGES[message.kind])
            elif not is_its_own and not message.answers:
                if message.kind == (ADMINISTRATION, 3):
                    # As in the recording, the change follows the calls. Until the join is applied, the answer would be "later".
                    wait_until('the leader has applied the calls', lambda: has_key(member, 'forwarded'))
                player.send(member, message)

    def test_a_follower_joins_the_recorded_leader_and_takes_its_snapshot_and_entries(self):
        player = wire.Player(wire.load(self.files / 'replication.wire'))
        with player, wire.Listener(LEADER, player.answer_as_leader), self.member('follower', *FOLLOWER_OPTIONS) as member:
            wait_until('the follower is admitted', lambda: member.serves() and int(member.status()['cluster_id'] or '0', 16))
            self.play(player, member, FOLLOWER)
            wait_until('the follower has applied the last entry', lambda: has_key(member, 'replicated'))
            member.close()
        found = contents.of_file(member.directory / 'state/data.mdb')
        self.assertEqual(found['tables'].pop('wire'), [['replicated', 'yes']])
        self.assertEqual(found['tables'].pop('flotilla:tokens'), [])  # see released_tables()
        self.check_contents(found, 'closed', 'tables')

    def test_a_leader_admits_the_recorded_follower_and_runs_its_calls(self):
        with wire.Player(wire.load(self.files / 'requests.wire')) as player, self.member('leader', *LEADER_OPTIONS) as member:
            member.wait()
            self.play(player, member, LEADER)
            self.assertTrue(has_key(member, 'forwarded'))
            self.assertIn(FOLLOWER, [one['address'] for one in member.status()['members']])

    def test_recorded_clients_get_the_same_answers(self):
        with wire.Player(wire.load(self.files / 'clients.wire')) as player, self.member('leader', *LEADER_OPTIONS) as member:
            member.wait()
            request_types = {}
            for message in player.recorded:
                request = (message.connection, message.body[:8])
                if not message.answers:
                    request_types[request] = message.type
                    player.send(member, message)
                elif message.type == 64:
                    player.expect(message, same_answer(request_types[request]))
                elif message.type == 65:
                    player.expect(message, same_news)

            def has_backup():
                (self.files / 'sent').write_bytes(b''.join(one.body for one in player.heard if one.kind == (CLIENTS, 66)))
                return self.program.attempt('verify', self.files / 'sent').returncode == 0
            wait_until('a sound backup has arrived', has_backup)


class Newest(OfThisMajor):
    def test_the_set_has_every_command_that_writes(self):
        with self.member('new') as member:
            member.wait()
            paths = json.loads(member.http('GET', '/commands')[1])['paths']
            with member.redis() as client:
                writing = set(workload.as_text(client.ask('COMMAND', 'LIST', 'FILTERBY', 'ACLCAT', 'write')))
        registered = set(re.findall(r'/commands/(\w+)', ' '.join(paths)))
        logged = set(re.findall(r'UTC  (\w+)', self.program.run('log', '--last', 100_000, self.files / 'closed')))
        self.assertEqual(registered | {'__consumers'}, logged)
        called = {'|'.join(step['words'][:count]).lower() for step in self.expected['steps'] for count in (1, 2)}
        self.assertEqual(writing - called, {'migrate'})  # it is always refused


def load_tests(loader, *_):
    archives = sorted(SETS.glob('*.tar.xz'))
    archives.remove(SETS / '0.1.0.tar.xz')  # it had no server, so conversion_test.cpp opens this set
    kinds = {file: OfFirstMajor if file.name.startswith('1.') else OfThisMajor for file in archives}
    newest = SETS / (Program(sys.argv[1]).run('--version').split()[1] + '.tar.xz')
    if not newest.exists():  # the formats may change until the release, so this build records its own set
        newest = pathlib.Path(scratch.name, newest.name)
        subprocess.run([SETS.with_name('record.py'), *sys.argv[1:3], newest], check=True)
    kinds[newest] = Newest
    cases = (type(file.name, (kind, unittest.TestCase), {'archive': file}) for file, kind in kinds.items())
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == '__main__':
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    scratch = tempfile.TemporaryDirectory()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
