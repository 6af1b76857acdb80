#!/usr/bin/env python3
"""Finding a mistake in an archive, what tokens may do with history, and damage in the log.

usage: access_test.py PROGRAM DECLARED_TABLES
"""
import json
import re
import sys
import unittest

from archive_case import QUICK, ArchiveCase, application, archived, wait_until


class HistoryCase(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.served, = self.cluster(application('clearing'), ['data'], *QUICK)

    def verb(self, *words):
        return self.ask(self.served, *words)

    def settle(self):
        """Returns the newest entry, once the archive has it."""
        self.verb('put', 'marks', 'k', 'v')
        index = json.loads(self.served.http('GET', '/tables/marks')[1])['index']
        archived(self.served, index)
        return index


class Mistakes(HistoryCase):
    def log(self, *words):
        return self.program.run('log', self.served.archive, *words)

    def changes(self, *words):
        return [line.split('UTC  ')[1] for line in self.log(*words).splitlines()]

    def test_changes_are_found_by_table_key_and_time_with_their_types(self):
        self.verb('migrate')
        self.call(self.served, 'save', 7, ['a@example.com', 'Oslo', []])
        self.call(self.served, 'save', 8, ['b@example.com', 'Rome', []])
        self.call(self.served, 'erase', 7)
        for key in 'k', 'key':
            self.verb('put', 't', key, 'v')
        last = self.settle()
        self.served.close()
        put, removal = self.changes('--table', 'users', '--key', 7)
        self.assertEqual(json.loads(put.removeprefix('"users": put 7 = '))['city'], 'Oslo')
        self.assertEqual(removal, '"users": remove 7')
        self.assertEqual(self.changes('--table', 't', '--key', 'k'), ['"t": put "k" = "v"'])
        index, day, time, *_ = self.log('--removals').split()
        for words in (('--since', f'{day}T{time}', '--until', f'{day}T{time}'), ('--from', index, '--to', index),
                      ('--table', 'users', '--last', 1)):
            self.assertEqual(self.changes(*words), [removal])
        self.assertEqual(json.loads(self.log('--removals', '--json'))['key'], 7)
        self.assertIn(removal, self.program.run('explain', self.served.archive, index))
        self.assertIn('no file', self.refusal('explain', self.served.archive, last + 100))
        for table in 'user', 'users':
            said = self.program.attempt('log', self.served.archive, '--table', table, '--key', 99).stderr
            self.assertEqual('changes a table named' in said, table == 'user')
        self.assertIn('stored as i32', self.refusal('log', self.served.archive, '--table', 'users', '--key', 'x'))
        self.assertIn('--table', self.refusal('log', self.served.archive, '--command', 'put'))
        self.assertIn('no archive', self.refusal('log', self.files, '--table', 't'))

    def test_removed_rows_return_as_they_last_were(self):
        self.verb('migrate')
        self.call(self.served, 'fill', 4)
        wanted = self.rows(self.served, 'users')
        self.call(self.served, 'erase', 1)
        for key in 2, 3:
            self.call(self.served, 'save', key, [f'new{key}', 'Rome', []])
        wanted |= self.rows(self.served, 'users')
        self.call(self.served, 'erase', 2)
        self.settle()
        lost = self.files / 'lost.jsonl'
        wait_until('the moment is confirmed', lambda: lost.write_text(self.program.attempt(
            'log', self.served.archive, '--table', 'users', '--removals', '--old-rows').stdout))
        self.verb('import', 'users', lost)
        self.assertEqual(self.rows(self.served, 'users'), wanted)

    def test_old_rows_are_those_before_the_first_change(self):
        for key in 'abc':
            self.verb('put', 't', key, 'old')
        begin = self.settle()
        for key in 'aadd':
            self.verb('put', 't', key, 'wrong')
        self.call(self.served, 'clear', 't')
        self.served.close()
        for words, keys in ((), 'abc'), (('--key', 'b'), 'b'):
            rows = self.log('--table', 't', '--from', begin, '--old-rows', *words).splitlines()
            self.assertEqual(list(map(json.loads, rows)),
                             [{'key': key, 'value': 'old', 'flotilla:expect': None} for key in keys])

    def test_old_rows_do_not_mix_types(self):
        self.verb('migrate')
        self.call(self.served, 'fill', 3)
        self.call(self.served, 'erase', 1)
        self.restart(self.served, application('layout'))
        self.verb('migrate')
        migrated = self.settle()
        self.call(self.served, 'erase', 2)
        self.served.close()
        search = 'log', self.served.archive, '--table', 'users', '--removals', '--old-rows'
        end = re.search(r'--to (\d+)', self.refusal(*search))[1]
        for words, key, is_outdated in (('--to', end), 1, True), (('--from', migrated), 2, False):
            ran = self.program.attempt(*search, *words)
            self.assertEqual((json.loads(ran.stdout)['key'], 'Convert these rows' in ran.stderr), (key, is_outdated))

    def test_old_rows_do_not_mix_cents_and_amounts(self):
        for key, (version, price) in enumerate((('cents', 250), ('amounts', '2.50'))):
            self.restart(self.served, application(version))
            self.verb('migrate')
            self.verb('put', 'prices', key, price)
            self.verb('del', 'prices', key)
        self.served.close()
        self.assertIn('--to', self.refusal('log', self.served.archive, '--table', 'prices', '--removals', '--old-rows'))

    def found_company(self, team, size):
        self.restart(self.served, application('company'))
        self.verb('migrate')
        self.verb('put', 'teams', team, '{}')
        self.settle()
        people = [{'key': key, 'value': {'team': team, 'boss': min(key + 1, size), 'pay': 1}}
                  for key in range(size, 0, -1)]
        file = self.files / 'people.jsonl'
        file.write_text('\n'.join(map(json.dumps, people)))
        self.verb('import', 'people', file)
        return people

    def test_old_rows_follow_those_that_they_refer_to(self):
        team = 'red' * 130  # so that the output has more than 1 MiB
        people = self.found_company(team, 2500)
        self.verb('del', 'teams', team)
        self.served.close()
        rows = self.log('--table', 'people', '--removals', '--old-rows').splitlines()
        self.assertTrue(list(map(json.loads, rows)) == [one | {'flotilla:expect': None} for one in people], rows[:2])

    def test_old_rows_have_all_duplicates(self):
        file = self.files / 'pairs.csv'
        file.write_text('key,value\na,1\na,2\nb,3\n')
        self.verb('import', 'pairs', file, '--duplicates')
        before = self.verb('export', 'pairs')
        self.call(self.served, 'clear_pairs', 'pairs')
        self.served.close()
        self.assertEqual(self.log('--table', 'pairs', '--removals', '--old-rows'), before)

    def test_a_damaged_file_is_named_and_yields_no_old_rows(self):
        for words in ('put', 't', 'a', '1'), ('del', 't', 'a'), ('put', 't', 'b', 'precious'), ('del', 't', 'b'):
            self.verb(*words)
            self.settle()
        self.served.close()
        file, = (one for one in self.served.archive.rglob('*.journal') if b'precious' in one.read_bytes())
        file.write_bytes(file.read_bytes().replace(b'precious', b'specious'))
        for words, lines in ((), 2), (('--old-rows',), 0):
            ran = self.program.attempt('log', self.served.archive, '--table', 't', '--removals', *words)
            self.assertEqual((ran.returncode, len(ran.stdout.splitlines())), (1, lines))
            self.assertIn(file.name, ran.stderr)


class Tokens(HistoryCase):
    def token(self, name, *rights):
        return f'Authorization:Bearer {self.verb("token", "create", name, *rights).strip()}'

    def read(self, token, after=''):
        """Returns the keys of all events, or the status of a refusal."""
        keys = []
        while True:
            status, text, _ = self.served.http('GET', f'/consumers/partner/events?after={after}', '', token)
            if status != 200:
                return status
            page = json.loads(text)
            keys += [event['key'] for event in page['events']]
            after = self.position = page['position']
            if page['last']:
                return keys

    def test_a_token_reads_nothing_from_before_its_consumer(self):
        tokens = [self.token('new', '--consume', 'part*'), self.token('old', '--write', 'consumer:*', '--read', 't')]
        self.verb('consumer', 'create', 'partner', '--table', 't')
        self.read(tokens[0])
        past = self.position
        self.verb('put', 't', 'secret', 'v')
        self.verb('consumer', 'remove', 'partner')
        self.assertFalse(self.rows(self.served, 'flotilla:consumers'))
        self.verb('consumer', 'create', 'partner', '--table', 't')
        self.read(tokens[0])
        begin = self.position
        self.verb('put', 't', 'shared', 'v')
        self.verb('follow', 'partner', '--once', '--', 'true')
        late = self.token('late', '--consume', 'partner')
        for token in *tokens, late:
            self.assertEqual([self.read(token, after) for after in (past, begin, '')], [403, ['shared'], []])
        self.verb('del', 'flotilla:consumers', '/partner')  # as if release 1.1 had created it
        self.assertEqual([self.read(token, begin) for token in (tokens[1], late)], [['shared'], 403])

    def test_patterns_of_tables_and_of_consumers_are_apart(self):
        self.verb('consumer', 'create', 'partner', '--table', 'carts')
        for number, rights in enumerate(('--write c*', '--write *', '--write consumer:* --read * --consume other')):
            self.assertEqual(self.read(self.token(f'shop{number}', *rights.split())), 403)
        token = self.token('partner', '--consume', '*')
        for method, table in ('GET', 'carts'), ('PUT', 'consumer:partner'), ('PUT', 'partner'):
            self.assertEqual(self.served.http(method, f'/tables/{table}/k', '', token)[0], 403)

    def test_a_monitor_sees_the_cluster_and_changes_nothing(self):
        file = self.files / 'token'
        file.touch(0o600)
        header = self.token('prometheus', '--monitor', '--lifetime', '90d')
        file.write_text(self.verb('token', 'rotate', 'prometheus', '--overlap', '10min'))
        listed, = json.loads(self.verb('token', 'list', '--json'))
        self.assertEqual(listed['expires_us'] - listed['overlap_ends_us'], (90 * 86400 - 600) * 10**6)
        self.assertIn(self.served.address, self.verb('members', '--token', file))
        for verb in 'checkpoint', 'compare', 'compact':
            ran = self.program.attempt(verb, '-c', self.served.address, '--token', file)
            self.assertNotEqual(ran.returncode, 0)
            self.assertIn('`administer`', ran.stdout + ran.stderr)
        paths = json.loads(self.served.http('GET', '/openapi.json', '', header)[1])['paths']
        self.assertEqual({'/metrics', '/backup'} & set(paths), {'/metrics'})
        self.assertEqual({'get', 'post', 'put'} & set(paths['/members']), {'get'})

    def sign_in(self, issuer, user):
        answer = self.served.http('POST', '/sign-ins', json.dumps({'user': user, 'seconds': 3600}), issuer)[1]
        return f'Authorization:Bearer {json.loads(answer)["token"]}'

    def test_the_sign_ins_of_a_backup_wait_for_their_token(self):
        web = self.token('web', '--command', 'flotilla:sign_in')
        ann, bob = self.sign_in(web, 'ann'), self.sign_in(web, 'bob')
        self.verb('backup', self.files / 'backup')
        self.verb('token', 'sign-out', 'web', '--user', 'ann')
        self.assertNotEqual(
            self.program.attempt('token', 'sign-out', 'web', '-c', self.served.address, '--user', '').returncode, 0)
        self.assertEqual([self.served.http('GET', '/tables', '', one)[0] for one in (ann, bob)], [401, 200])
        told = self.program.run('restore', self.files / 'backup', self.vacant('new'))
        self.assertIn('their sign-ins are suspended: web\n', told)
        restored = self.serve(application('clearing'), 'new')
        self.assertEqual([restored.http('GET', '/tables', '', one)[0] for one in (ann, bob, web)], [401, 401, 401])
        self.ask(restored, 'token', 'confirm')
        self.assertEqual(restored.http('GET', '/tables', '', bob)[0], 200)
        self.ask(restored, 'token', 'sign-out', 'web')
        self.assertEqual([restored.http('GET', '/tables', '', one)[0] for one in (ann, bob, web)], [401, 401, 200])

    def test_sign_ins_reach_no_consumer_and_no_export(self):
        self.verb('consumer', 'create', 'all')
        self.sign_in(self.token('web', '--command', 'flotilla:sign_in'), 'ann')
        self.settle()
        for shown in self.verb('follow', 'all', '--once'), self.verb('export', '--all'):
            self.assertIn('marks', shown)
            self.assertNotIn('web:ann', shown)


class DamagedLog(ArchiveCase):
    def test_an_only_member_drops_the_damage_and_starts_again(self):
        member = self.serve(self.program, 'data', '--set', 'check_interval=20ms')
        self.ask(member, 'put', 't', 'k', 'precious')
        segment = min((member.directory / 'log').glob('*.seg'))
        with segment.open('r+b') as file:
            file.seek(file.read().index(b'precious'))
            file.write(b'X')
        wait_until('the segment is gone', lambda: not segment.exists())
        member.kill()
        self.assertIn(f'{segment.name} at', member.log.read_text())
        self.program.run('doctor', member.directory)
        member.start(self.program)
        member.wait()
        other = self.serve(self.program, 'other', '--join', member.address)
        self.assertEqual(self.rows(other), {'k': 'precious'})


unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
