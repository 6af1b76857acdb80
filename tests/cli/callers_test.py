#!/usr/bin/env python3
"""Queries, calls with the names of fields, and named tokens, in the program and in what a member describes.

usage: callers_test.py PROGRAM DECLARED_TABLES
"""
import contextlib
import json
import subprocess
import sys
import unittest

from program_case import Program, wait_until
from schema_case import SchemaCase, application

USER = {'email': '007', 'city': 'Oslo', 'tags': []}
USER_TYPE = 'struct(email:text,city:text,tags:list(text))'
THING = {'weight': 0.1, 'price': 'NaN', 'serial': str(2**64 - 1), 'labels': {'-7': 'x'},
         'flags': [[{'base64': '/w=='}, True]], 'origin': [1, {'floor': 3, 'room': '12'}],
         'part': {'name': 'top', 'parts': [{'name': 'inner', 'parts': []}]}, 'note': None}


class Callers(SchemaCase):
    def setUp(self):
        super().setUp()
        self.served = self.serve(application('indexes'))
        self.verb('migrate')

    def verb(self, *words):
        return self.ask(self.served, *words)

    def refused(self, verb, *words):
        return self.refusal(verb, '-c', self.served.address, *words)

    def misused(self, verb, *words):
        run = subprocess.run([self.program.path, verb, '-c', self.served.address, *map(str, words)],
                             env=self.program.environment, capture_output=True, text=True)
        self.assertEqual(run.returncode, 64, run.stderr)
        return run.stderr

    def token(self, name, *rights):
        file = self.files / f'{name}.token'
        file.write_text(self.verb('token', 'create', name, *rights))
        return file

    def http(self, method, path, body=None, token=None, *headers):
        bearer = [f'Authorization:Bearer {token.read_text().strip()}'] if token else []
        status, text, _ = self.served.http(method, path, '' if body is None else json.dumps(body), *bearer, *headers)
        return status, json.loads(text.encode('latin-1'))

    @contextlib.contextmanager
    def following(self, verb, *words):
        """Gives the process, and a function that returns its lines so far."""
        output = self.files / f'{verb}.out'
        with open(output, 'w') as file, subprocess.Popen(
                [self.program.path, verb, '-c', self.served.address, *words], env=self.program.environment,
                stdout=file, stderr=subprocess.PIPE, text=True) as process:
            try:
                yield process, lambda: output.read_text().splitlines()
            finally:
                process.kill()

    def test_a_call_takes_names_and_shows_them(self):
        self.verb('call', 'save', 7, json.dumps(USER))
        self.assertEqual(json.loads(self.verb('call', 'relocate', '{"city": "Rome", "user": 7}')),
                         USER | {'city': 'Rome'})
        self.assertEqual(json.loads(self.verb('call', 'relocate', '[7, "Oslo"]')), USER)
        self.assertIn('unknown field "town"; its fields are user, city',
                      self.refused('call', 'relocate', '{"town": "Rome", "user": 7}'))
        move = {'user': 7, 'city': 'Oslo'}
        self.assertEqual(self.http('POST', '/commands/relocate', move), (200, {'result': USER}))
        self.assertEqual(self.http('POST', '/commands/relocate', [move]), (200, {'result': USER}))

    def test_a_request_id_stands_for_the_same_call_in_both_forms(self):
        self.call(self.served, 'save', 7, USER)
        for body in [[7, 'Rome']], {'city': 'Rome', 'user': 7}:
            self.assertEqual(self.http('POST', '/commands/relocate', body, None, 'Idempotency-Key:move')[0], 200)
            self.call(self.served, 'save', 7, USER)
        self.verb('call', '--request-id', 'move', 'relocate', '[7, "Rome"]')
        self.assertEqual(json.loads(self.verb('get', 'users', 7)), USER)

    def test_a_text_that_looks_like_json_stays_text(self):
        for word in '007', '1.50', '12', 'true', 'null', '[1]', '{"a":1}', '':
            self.verb('call', 'define', 'word', word)
            self.assertEqual(self.verb('get', 'words', 'word'), word + '\n')
        self.verb('call', 'define', 'word', '"5"')
        self.assertEqual(self.verb('get', 'words', 'word'), '5\n')

    def test_what_a_row_or_a_result_shows_is_an_argument(self):
        self.call(self.served, 'store', {'floor': 1, 'room': 'a'}, THING)
        row = self.http('GET', '/tables/things?typed')[1]['rows'][0]
        self.assertEqual(row['value'], THING)
        shown = self.verb('query', 'thing_at', json.dumps(row['key']))
        self.verb('call', 'store', '[2, "b"]', shown)
        self.assertEqual(self.http('POST', '/queries/thing_at', {'floor': 2, 'room': 'b'})[1]['result'], THING)

    def test_queries_are_listed_and_run(self):
        self.call(self.served, 'save', 7, USER)
        self.assertIn(f'users_in(text) -> list({USER_TYPE})', self.verb('query').splitlines())
        for options in [], ['--local']:
            self.assertEqual(json.loads(self.verb('query', *options, 'users_in', 'Oslo')), [USER])
        self.assertEqual(self.verb('query', 'users_in', '12'), '[]\n')
        before = json.loads(self.verb('query', '--json', 'users_in', 'Oslo'))
        self.call(self.served, 'erase', 7)
        after = json.loads(self.verb('query', '--json', 'users_in', 'Oslo'))
        self.assertEqual((before['result'], after['result']), ([USER], []))
        self.assertGreater(after['index'], before['index'])
        for options in [], ['--watch']:
            self.assertIn('nothing', self.refused('query', *options, 'nothing'))
        self.assertIn('`flotilla query`', self.refused('call', 'users_in', 'Oslo'))
        self.assertIn('`flotilla call`', self.refused('query', 'save'))
        self.assertRegex(self.refused('call', 'svae'), 'You may run: .*save')
        self.assertIn('0 given, 1 needed', self.refused('query', 'users_in'))
        token = self.token('nobody')
        for words in ['query', 'users_in', 'Oslo', '--watch'], ['call', 'save', 7, f'--token={token}']:
            self.assertIn('put options before', self.misused(*words))
        self.assertEqual(self.verb('query', '--', 'users_in', '--watch'), '[]\n')
        for verb in 'status', 'compare', 'transfer':
            self.assertIn('the right `administer`', self.misused(verb, '--token', token))
        self.assertIn('.floor must be an integer from 0 to 255',
                      self.refused('query', 'thing_at', '{"floor": 256, "room": ""}'))

    def test_watches_follow_until_their_token_is_revoked(self):
        token = self.token('alice', '--query', 'users_in', '--read', 'users')
        with (self.following('query', '--token', token, '--watch', 'users_in', 'Oslo') as (query, results),
              self.following('watch', '--token', token, 'users') as (watch, changes)):
            wait_until('the first result', results)
            self.call(self.served, 'save', 7, USER)
            wait_until('both show the row', lambda: len(results()) == 2 and changes())
            self.assertEqual([json.loads(line) for line in results()], [[], [USER]])
            self.verb('token', 'revoke', 'alice')
            for process in query, watch:
                self.assertIn('unknown or revoked', process.communicate()[1])
                self.assertEqual(process.returncode, 1)

    def test_data_verbs_need_only_their_own_rights(self):
        own = '--token', self.token('alice', '--command', 'save', '--write', 'notes', '--read', 'users')
        self.verb('call', *own, 'save', 7, json.dumps(USER))
        self.verb('put', *own, 'notes', 'k', 'v')
        self.assertEqual(self.verb('get', *own, 'notes', 'k'), 'v\n')
        self.assertEqual(self.verb('ls', *own).split(), ['notes', 'users'] + [
            name for name in self.verb('ls').split() if name.startswith('users') and name != 'users'])
        self.assertIn('"email":"007"', self.verb('ls', *own, '--index', 'by_city', 'users', 'Oslo'))
        self.verb('del', *own, 'notes', 'k')
        for right, verb, *words in (('command', 'call', 'erase', 7), ('query', 'query', 'caller'),
                                    ('read', 'get', 'words', 'k'), ('read', 'watch', 'words'),
                                    ('write', 'put', 'other', 'k', 'v'), ('administer', 'token', 'list'),
                                    ('administer', 'token', 'create', 'bob'), ('administer', 'checkpoint')):
            self.assertIn(f'`{right}`', self.refused(verb, *own, *words))

    def test_a_token_comes_from_a_file_or_the_environment(self):
        alice = self.token('alice', '--query', 'caller')
        bob = self.token('bob', '--query', 'caller').read_text()

        def caller(environment, *words):
            program = Program(sys.argv[1], environment)
            return json.loads(program.run('query', '-c', self.served.address, *words, 'caller'))
        self.assertEqual(caller({}), '')
        self.assertEqual(caller({'FLOTILLA_TOKEN': bob}), 'bob')
        self.assertEqual(caller({'FLOTILLA_TOKEN': bob, 'FLOTILLA_TOKEN_FILE': str(alice)}), 'alice')
        alice.write_bytes(b'\xef\xbb\xbf ' + alice.read_bytes().strip() + b' \r\n\r\n')
        self.assertEqual(caller({'FLOTILLA_TOKEN': bob}, '--token', alice), 'alice')
        mistaken = self.refused('query', '--token', bob.strip(), 'caller')
        self.assertIn('takes the name of a file', mistaken)
        self.assertNotIn(bob.strip(), mistaken)
        alice.write_text('sesame\n')
        self.assertIn('has no named token', self.refused('query', '--token', alice, 'caller'))
        Program(sys.argv[1], {'FLOTILLA_TOKEN_FILE': str(alice)}).run('secret', self.files / 'secret')

    def test_with_a_token_the_authority_is_enough_for_tls(self):
        certificate, key, token = (self.files / name for name in ('certificate', 'key', 'token'))
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=member', '-addext',
                        'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', certificate],
                       check=True, capture_output=True)
        authority = '--authority', certificate
        credentials = '--certificate', certificate, '--key', key, *authority
        member = self.serve(application(), 'secure', *credentials)
        token.write_text(self.ask(member, 'token', 'create', 'alice', '--query', 'caller', *credentials))
        self.assertEqual(self.ask(member, 'query', *authority, '--token', token, 'caller'), '"alice"\n')
        self.assertIn('needs a certificate', self.refusal('query', '-c', member.address, *authority, 'caller'))

    def test_tokens_are_created_listed_and_revoked(self):
        rights = '--command sav --command sa* --command put --query user* --query all --read users --write [a,b]'
        made = self.program.attempt('token', 'create', 'alice', *rights.split(), '-c', self.served.address)
        self.assertRegex(made.stdout, r'\A\S+\n\Z')
        self.assertEqual([line.split('"')[1] for line in made.stderr.splitlines()], ['put', 'sav', 'all'])
        root = self.token('root', '--administer')
        listed = json.loads(self.verb('token', 'list', '--json', '--token', root))
        self.assertEqual([(one['name'], one['write'], one['administer']) for one in listed],
                         [('alice', ['[a,b]'], False), ('root', [], True)])
        self.assertRegex(self.verb('token', 'list'), r'\nalice .* command sav, .*, read users, write \[a,b\]\n')
        self.assertIn('already a token', self.refused('token', 'create', 'alice'))
        self.verb('token', 'revoke', 'alice', '--token', root)
        self.assertIn('no token named', self.refused('token', 'revoke', 'alice'))
        for words in [], ['make', 'a'], ['create'], ['list', 'a'], ['revoke', 'root', '--read', 't']:
            self.assertEqual(self.program.attempt('token', *words, '-c', self.served.address).returncode, 64, words)

    def test_descriptions_have_only_what_the_token_may_use(self):
        token = self.token('alice', '--command', 'save', '--query', 'users_in', '--read', 'users')
        schema = self.http('GET', '/schema', None, token)[1]
        self.assertEqual([table['name'] for table in schema['tables']], ['users'])
        self.assertEqual(schema['commands'],
                         [{'name': 'save', 'typed': True, 'parameters': ['i32', USER_TYPE], 'result': None}])
        self.assertEqual(schema['queries'],
                         [{'name': 'users_in', 'typed': True, 'parameters': ['text'], 'result': f'list({USER_TYPE})'}])
        own, every = (set(self.http('GET', '/openapi.json', None, one)[1]['paths']) for one in (token, None))
        self.assertLessEqual({'/commands/save', '/queries/users_in', '/tables/users'}, own)
        self.assertLessEqual({'/commands/erase', '/queries/caller', '/backup', '/members'}, every - own)
        self.assertNotIn('/tables/things', own)

    def test_the_log_names_the_caller(self):
        self.verb('call', '--token', self.token('alice', '--command', 'define'), 'define', 'a', 'b')
        self.verb('call', 'define', 'c', 'd')
        self.served.close()
        program = application('indexes')
        named, plain = program.run('log', '--command', 'define', self.served.directory).splitlines()
        self.assertRegex(named, r'define\("a", "b"\) by alice$')
        self.assertRegex(plain, r'define\("c", "d"\)$')
        explained = [program.run('explain', self.served.directory, line.split()[0]) for line in (named, plain)]
        self.assertRegex(explained[0], r'(?s)\ncaller +alice\n.*it ran')
        self.assertNotIn('caller', explained[1])

    def test_a_recorded_interface_names_the_calls_that_a_build_would_break(self):
        first = self.files / 'first release.json'
        first.write_text('\ufeff' + application().run('interface'), newline='\r\n')
        self.assertIn('its clients keep working', application('layout').run('interface', first))
        broken = application('renamed').attempt('interface', first, self.files / 'missing.json')
        self.assertEqual(broken.returncode, 1)
        self.assertRegex(broken.stdout, r"would refuse its clients\n(.*\n)*  .*the command 'relocate'")
        self.assertIn('missing.json', broken.stderr)

    def test_the_status_says_what_a_feature_waits_for(self):
        member = self.serve(application(), 'features')
        self.ask(member, 'migrate')
        self.restart(member, application('layout'))
        self.assertIn('The feature ranks is off, and waits for the migration of users.', self.ask(member, 'status'))
        self.ask(member, 'migrate')
        wait_until('it is on', lambda: 'The feature ranks is on.' in self.ask(member, 'status'))
        self.assertTrue(member.status()['features'][0]['needs_old_branches'])

    def test_pages_of_the_named_origins_may_call(self):
        member = self.serve(self.program, 'shop', '--http-origins', 'https://a.example,http://localhost:3000')
        bearer = 'Authorization:Bearer ' + self.ask(member, 'token', 'create', 'page', '--read', 't').strip()
        for origin, status in ('http://localhost:3000', 200), ('https://b.example', 403):
            self.assertEqual(member.http('GET', '/tables', '', f'Origin:{origin}', bearer)[0], status)


unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
