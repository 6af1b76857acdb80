#!/usr/bin/env python3
"""What a restore does to access and to consumers, and what refuses to begin beside existing data."""
import json
import pathlib
import shutil
import socket
import subprocess
import sys
import unittest
import urllib.error
import urllib.request

from program_case import ProgramCase, free_ports, wait_until


class AfterRestore(ProgramCase):
    def setUp(self):
        super().setUp()
        self.archive = self.files / 'archive'
        self.archive.mkdir()
        self.port = free_ports(1)[0]
        self.address = f'127.0.0.1:{self.port}'
        self.program.environment['FLOTILLA'] = self.address
        self.run_verb = self.program.run
        self.serve('data')
        wait_until('the archive has a backup',
                   lambda: 'restores' in self.program.attempt('verify', self.archive).stdout)

    def serve(self, name, *options):
        with open(self.files / f'{name}.log', 'w') as log:
            self.process = subprocess.Popen([self.program.path, 'serve', self.files / name, '--listen', self.address,
                                             '--http',
                                             '--redis', '--journal', self.archive, *options], stdout=log, stderr=log)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        wait_until('it runs', lambda: self.program.attempt('ls').returncode == 0)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def http(self, path, token='', method='GET', body=None, headers=()):
        headers = {**({'Authorization': f'Bearer {token}'} if token else {}), **dict(headers)}
        request = urllib.request.Request(f'http://{self.address}{path}', body and json.dumps(body).encode(), headers,
                                         method=method)
        try:
            answer = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            self.headers = answer.headers
            return answer.status, answer.read().decode()

    def redis(self, *commands):
        with socket.create_connection(('127.0.0.1', self.port), 60) as client, client.makefile() as lines:
            client.sendall(''.join(command + '\r\n' for command in commands).encode())
            return [lines.readline().split()[0] for _ in commands]

    def token(self, name, *rights):
        return self.run_verb('token', 'create', name, '--read', 't', *rights).strip()

    def works(self, *tokens):
        return [self.http('/tables', token)[0] == 200 for token in tokens]

    def moment(self):
        self.http('/tables/marks/m', method='PUT', body='x')
        return self.headers['Flotilla-Index']

    def restore(self, name, *options, source=None):
        self.stop()
        said = self.run_verb('restore', source or self.archive, self.files / name, *options)
        self.serve(name)
        return said

    def test_later_revocations_apply_and_later_grants_do_not(self):
        kept, revoked, rotated, reused = (self.token(name) for name in ('kept', 'revoked', 'rotated', 'reused'))
        overlapping = self.token('overlapping')
        issuer = self.token('web', '--command', 'flotilla:sign_in')
        ann, bob = (json.loads(self.http('/sign-ins', issuer, 'POST', {'user': user, 'seconds': 3600})[1])['token']
                    for user in ('ann', 'bob'))
        self.redis(*(f'ACL SETUSER {user} on >old ~a ~b +get +set'
                     for user in ('gone', 'changed', 'narrowed', 'widened')))
        moment = self.moment()
        for name in 'revoked', 'reused':
            self.run_verb('token', 'revoke', name)
        later = [self.token('reused'), self.token('new'),
                 self.run_verb('token', 'rotate', 'rotated', '--overlap', 0).strip()]
        self.run_verb('token', 'rotate', 'overlapping')
        self.run_verb('token', 'sign-out', 'web', '--user', 'bob')
        self.redis('ACL DELUSER gone', 'ACL SETUSER changed resetpass >new', 'ACL SETUSER narrowed resetkeys ~a -set',
                   'ACL SETUSER widened ~c +del')
        cluster = next(self.archive.iterdir()).name
        self.assertIn('the token revoked (removed)', self.restore('restored', '--index', moment))

        self.assertEqual(self.works(kept, overlapping, ann), [True] * 3)
        self.assertEqual(self.works(revoked, rotated, reused, bob, *later), [False] * 7)
        expiring = [one['name'] for one in json.loads(self.run_verb('token', 'list', '--json')) if one['expires_us']]
        self.assertEqual(expiring, ['overlapping'])
        self.assertEqual(self.redis('AUTH gone old', 'AUTH changed old', 'AUTH changed new'), ['-WRONGPASS'] * 3)
        self.assertEqual(self.redis('AUTH narrowed old', 'GET a', 'GET b', 'SET a 1'),
                         ['+OK', '$-1', '-NOPERM', '-NOPERM'])
        self.assertEqual(self.redis('AUTH widened old', 'SET b 1', 'GET c', 'DEL a'),
                         ['+OK', '+OK', '-NOPERM', '-NOPERM'])

        # A second attempt from the first cluster also knows what its successor has revoked.
        wait_until('its archive has begun', lambda: self.run_verb('verify', self.archive).count('restores') > 1)
        self.run_verb('token', 'revoke', 'kept')
        self.restore('again', '--index', moment, '--cluster-id', cluster)
        self.assertEqual(self.works(kept, ann), [False, True])

    def test_tokens_from_a_bare_backup_wait_until_they_are_confirmed(self):
        good, bad = self.token('good'), self.token('bad')
        self.redis('ACL SETUSER app on >word ~* +get', 'ACL SETUSER former off >word')
        self.run_verb('backup', self.files / 'backup')
        self.assertIn('flotilla token confirm', self.restore('restored', source=self.files / 'backup'))
        self.assertRegex(self.http('/tables', good)[1], 'suspended.*flotilla token confirm')
        self.assertEqual(self.redis('AUTH app word'), ['-WRONGPASS'])
        fresh = self.token('fresh')
        self.assertEqual([(one['name'], one['suspended'])
                          for one in json.loads(self.run_verb('token', 'list', '--json'))],
                         [('fresh', False), ('bad', True), ('good', True)])
        self.run_verb('token', 'revoke', 'bad')
        self.run_verb('token', 'confirm')
        self.assertEqual(self.works(good, fresh, bad), [True, True, False])
        self.assertEqual(self.redis('AUTH former word', 'AUTH app word'), ['-WRONGPASS', '+OK'])

    def test_a_gap_after_the_moment_suspends_the_tokens(self):
        token = self.token('reader')
        moment = self.moment()
        self.stop()
        earlier = set(self.archive.rglob('*'))
        self.serve('data')
        self.run_verb('token', 'revoke', 'reader')
        self.stop()
        for path in set(self.archive.rglob('*')) - earlier:
            if path.is_file():
                path.write_bytes(b'damaged')
        self.assertIn('flotilla token confirm', self.restore('restored', '--index', moment))
        self.assertEqual(self.works(token), [False])

    def follow(self, *program):
        with open(self.files / 'events', 'a') as file:
            return subprocess.run([self.program.path, 'follow', 'shop', '--once', '-c', self.address, *program],
                                  stdout=file,
                                  stderr=subprocess.PIPE, text=True, check=False)

    def values(self):
        return [json.loads(line)['value'] for line in (self.files / 'events').read_text().splitlines()]

    def test_a_consumer_fails_until_it_is_reset_and_then_misses_nothing(self):
        self.run_verb('consumer', 'create', 'shop', '--table', 't')
        self.run_verb('put', 't', 'k', 'unread')
        moment = self.moment()
        self.run_verb('put', 't', 'k', 'mistake')
        self.follow()
        self.assertIn('flotilla consumer reset shop', self.restore('restored', '--index', moment))
        self.run_verb('put', 't', 'k', 'new')
        self.run_verb('consumer', 'create', 'shop', '--table', 't')
        self.assertIn('was restored', self.follow().stderr)
        self.assertEqual(self.http('/consumers/shop/events')[0], 409)
        wait_until('the status says so',
                   lambda: 'consumer reset' in ' '.join(self.program.attempt('status').stdout.split()))
        self.assertEqual(self.http('/consumers/shop/reset', method='POST')[0], 204)
        self.assertEqual(self.follow().returncode, 0)
        self.assertEqual(self.values(), ['unread', 'mistake', 'unread', 'new'])

    def test_follow_acknowledges_only_what_is_safe(self):
        self.run_verb('consumer', 'create', 'shop', '--table', 't')
        self.run_verb('put', 't', 'k', 'v')
        for _ in range(2):
            self.assertIn('"value":"v"', self.run_verb('follow', 'shop', '--once'))
        for program in ['false'], ['sh', '-c', 'kill $$'], [self.files / 'absent']:
            self.assertEqual(self.follow('--', *program).returncode, 74)
        for _ in range(2):
            self.assertEqual(self.follow('--', 'cat', '-u').returncode, 0)
        self.assertEqual(self.values(), ['v'])

    def test_an_undo_overwrites_no_write_that_the_archive_lacks(self):
        for key in 'abc':
            self.run_verb('put', 't', key, 'good')
        begin = int(self.moment()) + 1
        self.run_verb('put', 't', 'a', 'wrong')
        self.run_verb('del', 't', 'b')
        self.run_verb('put', 't', 'c', 'last')
        wait_until('it is archived', lambda: 'last' in self.run_verb('log', self.archive))
        lines = self.run_verb('log', self.archive, '--table', 't', '--from', begin, '--old-rows').splitlines()
        for key in 'bc':
            self.run_verb('put', 't', key, 'newer')
        for key, line in zip('abc', lines, strict=True):
            (self.files / 'undo.jsonl').write_text(line + '\n')
            done = self.program.attempt('import', 't', self.files / 'undo.jsonl', '--replace')
            self.assertEqual('has changed since' in done.stderr, key != 'a')
        self.assertEqual([self.run_verb('get', 't', key).strip() for key in 'abc'], ['good', 'newer', 'newer'])

    def test_a_list_of_members_needs_the_tag_of_the_present_one(self):
        members = [{'id': one['id'], 'address': one['address']} for one in json.loads(self.http('/members')[1])]
        seen = {'If-Match': self.headers['ETag']}
        self.assertEqual(self.http('/members', '', 'PUT', members)[0], 428)
        self.assertEqual(self.http('/members', '', 'PUT', members, seen)[0], 204)
        self.assertEqual(self.http('/members', '', 'POST', {'id': '00000000000000ab', 'address': '127.0.0.1:2'})[0],
                         204)
        self.assertEqual(self.http('/members', '', 'PUT', members, seen)[0], 412)

    def test_nothing_begins_empty_beside_its_data(self):
        remembers = '--cluster-file', self.files / 'cluster'
        self.stop()
        self.serve('data', *remembers)
        wait_until('it is remembered', pathlib.Path(remembers[1]).exists)
        self.stop()
        empty = 'serve', self.files / 'empty', '--listen', self.address
        self.assertIn('forms no new one', self.refusal(*empty, '--journal', self.archive))
        self.assertIn('has had a cluster', self.refusal(*empty, *remembers))

        addresses = [f'127.0.0.1:{port}' for port in free_ports(2)]
        for number, address in enumerate(addresses):
            with open(self.files / f'{number}.log', 'w') as log:
                process = subprocess.Popen([self.program.path, 'serve', self.files / str(number), '--listen', address,
                                            '--cluster',
                                            ','.join(addresses), '--journal', self.archive], stdout=log, stderr=log)
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
        wait_until('they refuse', lambda: 'forms no new one' in (self.files / '0.log').read_text())

    def test_recover_refuses_while_its_archive_is_out_of_reach(self):
        self.stop()
        (self.files / 'data/log/synced').unlink()  # so that this only voter needs a recovery
        shutil.move(self.archive, self.files / 'moved')
        self.assertIn('--ignore-archive', self.refusal('recover', '--yes', self.files / 'data'))
        self.run_verb('recover', '--yes', self.files / 'data', '--archive', self.files / 'moved')

    def test_a_recovery_suspends_tokens_and_users_and_marks_consumers(self):
        token = self.token('app')
        self.run_verb('consumer', 'create', 'c', '--table', 't')
        self.assertEqual(self.redis('ACL SETUSER ann on >secret +@all'), ['+OK'])
        self.stop()
        (self.files / 'data/log/synced').unlink()
        self.assertIn('token confirm', self.run_verb('recover', '--yes', self.files / 'data'))
        self.serve('data')
        self.assertEqual([self.works(token), self.redis('AUTH ann secret')], [[False], ['-WRONGPASS']])
        self.assertEqual(self.http('/consumers/c/events')[0], 409)
        self.run_verb('token', 'confirm')
        self.run_verb('consumer', 'reset', 'c')
        self.assertEqual([self.works(token), self.redis('AUTH ann secret')], [[True], ['+OK']])
        self.assertEqual(self.http('/consumers/c/events')[0], 200)

    def test_follow_acknowledges_nothing_into_a_removed_file(self):
        self.run_verb('consumer', 'create', 'c', '--table', 't')
        self.run_verb('put', 't', 'k', 'v')
        with open(self.files / 'events', 'w') as output:
            (self.files / 'events').unlink()
            ran = subprocess.run([self.program.path, 'follow', 'c', '--once'], env=self.program.environment,
                                 stdout=output, stderr=subprocess.PIPE, text=True, check=False)
        self.assertIn('has been removed', ran.stderr)
        self.assertIn('"k"', self.run_verb('follow', 'c', '--once'))

    def test_a_malformed_credential_is_not_taken_for_none(self):
        token = self.token('app')
        for header in token, f'Token {token}', f'Bearer {token[1:]}', 'Bearer undefined', 'Bearer':
            self.assertEqual(self.http('/tables', headers={'Authorization': header})[0], 401, header)

    def test_a_start_keeps_a_database_without_a_checkpoint(self):
        self.stop()
        shutil.copytree(self.files / 'data/state', self.files / 'data/state.9',
                        ignore=shutil.ignore_patterns('checkpoint'))
        self.serve('data')
        self.assertTrue((self.files / 'data/state.9.kept/data.mdb').exists())


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
