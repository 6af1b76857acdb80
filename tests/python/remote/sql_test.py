#!/usr/bin/env python3
"""SQL on an imported file: with `flotilla sql`, over HTTP, and with both clients. remote_case.py has the usage."""
import datetime
import decimal
import http.client
import json
import os
import subprocess

from flotilla import remote
from remote_case import PATIENCE, RemoteCase, aio_client, main, shop

PEOPLE = "SELECT value->>'name' AS name, CAST(value->>'age' AS NUMERIC) AS age FROM people WHERE age > ? ORDER BY age"
COUNT = 'SELECT count(*) AS n FROM people'
ENDLESS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n'


class Sql(RemoteCase):
    def setUp(self):
        super().setUp()
        self.member = self.serve(shop())
        (self.files / 'people.csv').write_text('id,name,age\n1,Zoë,31\n2,"Lee, ""Al""",104\n3,Kim,9\n')
        self.member.run('import', 'people', self.files / 'people.csv')
        self.words = [self.member.program.path, 'sql', '-c', self.member.address]

    def verb(self, *words, status=0, **options):
        ran = subprocess.run([*self.words, *words], env=self.member.program.environment, capture_output=True,
                             text=True, timeout=PATIENCE, **options)
        self.assertEqual(ran.returncode, status, ran.stderr)
        return ran.stdout if status == 0 else ran.stdout + ' '.join(ran.stderr.split())

    def post(self, body, path='/sql'):
        status, text, _ = self.member.http('POST', path, body if isinstance(body, str) else json.dumps(body))
        return status, json.loads(text.encode('latin-1'))

    def test_the_verb_prints_tables_csv_and_json(self):
        self.assertEqual(self.verb(PEOPLE, '10'), 'name       age\nZoë         31\nLee, "Al"  104\n')
        self.assertEqual(self.verb(PEOPLE, '100', '--csv'), '\ufeffname,age\n"Lee, ""Al""",104\n')
        self.assertEqual(self.verb('--csv', "SELECT NULL a, '' b, x'ff' c"),
                         '\ufeffa,b,c\n,"","{""base64"":""/w==""}"\n')
        self.assertEqual(self.verb('SELECT char(27, 155) a'), 'a\n\\x1b\\xc2\\x9b\n')
        found = json.loads(self.verb('--json', 'SELECT ?, ?, ?, ?, ?, ?', '-7', '"7"', '007', 'null', '[1,2]', ''))
        self.assertEqual(found['rows'], [[-7, '7', '007', None, '[1,2]', '']])
        self.assertEqual(self.verb('--csv', 'SELECT ? a, typeof(?) b', '1.10', '1.5'), '\ufeffa,b\n"1.10","real"\n')
        self.assertRegex(self.verb('.tables'), r'\npeople +plain +3\n')
        self.assertRegex(self.verb('.columns users'), r'\ncity +text')
        self.assertEqual(self.verb('.plan SELECT * FROM users WHERE key = 7'), 'users: search by key (key = ?)\n')
        self.assertIn('no such table', self.verb('.columns absent', status=1))
        self.assertIn('column 8', self.verb('SELECT FROM', status=1))
        self.assertIn('put --', self.verb('SELECT ?', '--cvs', status=64))
        self.assertEqual(self.verb('--', 'SELECT ? || ? a', '--cvs', 'status'), 'a\n--cvsstatus\n')
        self.assertIn('STATEMENT', self.verb('--watch', status=64))

    def test_a_script_ends_at_its_first_error_but_a_terminal_goes_on(self):
        script = "-- it's; fine\nSELECT ';' /* ; */\n AS a; SELECT 2 b;\nSELEC;\nSELECT 3 c;\n.quit\n"
        self.assertRegex(self.verb(input=script, status=1), '^a\n;\nb\n2\n[^\n]*syntax error.*"SELEC;"$')
        self.assertEqual(self.verb(input=COUNT), 'n\n3\n')
        keyboard, terminal = os.openpty()
        for end in keyboard, terminal:
            self.addCleanup(os.close, end)
        os.write(keyboard, script.encode())
        self.assertEqual(self.verb(stdin=terminal), 'a\n;\nb\n2\nc\n3\n')

    def test_watches_follow_changes(self):
        token = self.files / 'token'
        token.write_text(self.member.run('token', 'create', 'analyst', '--sql', '--read', 'people'))
        watch = self.enterContext(subprocess.Popen([*self.words, '--token', token, '--watch', '--json', COUNT],
                                                   env=self.member.program.environment, stdout=subprocess.PIPE))
        self.addCleanup(watch.kill)
        connection = http.client.HTTPConnection(self.member.address, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request('POST', '/sql?watch', json.dumps({'sql': COUNT}))
        events = (json.loads(line[5:]) for line in connection.getresponse() if line.startswith(b'data:'))
        for count in 3, 4:
            self.assertEqual(json.loads(watch.stdout.readline()), {'columns': ['n'], 'rows': [[count]]})
            self.assertEqual(next(events)['result']['rows'], [[count]])
            self.member.run('put', 'people', '4', '{}')
        self.member.run('token', 'revoke', 'analyst')
        self.assertEqual(watch.wait(PATIENCE), 1)

    def test_http_refuses_wrong_requests(self):
        for body in '', COUNT, [COUNT], {'sql': 7}, {'sql': COUNT, 'arg': []}, {'sql': PEOPLE, 'args': 1}:
            status, answer = self.post(body)
            self.assertEqual(status, 400)
            self.assertIn('"args": [17]', answer['error'])
        self.assertEqual(self.post({'sql': 'DELETE FROM people'})[0], 400)
        self.assertEqual(self.post({'sql': COUNT}, '/sql?timeout=soon')[0], 400)
        self.assertIn('in time', self.post({'sql': ENDLESS}, '/sql?consistency=local&timeout=20ms')[1]['error'])

    def test_the_clients_bind_parameters(self):
        for kind in remote.Client, aio_client:
            client = self.client(self.member, kind=kind)
            rows = client.sql(PEOPLE, 100)
            self.assertEqual((rows.columns, rows), (['name', 'age'], [('Lee, "Al"', 104)]))
            for value in None, -2**63, 2.0, "'; --\0", b'', b'ab', b'\xff':
                self.assertEqual(repr(client.sql('SELECT ?', value)), repr([(value,)]))
            self.assertEqual(client.sql('SELECT 2 > ?, 9e999', decimal.Decimal('1.50')), [(1, float('inf'))])
            self.assertEqual(client.sql(COUNT + ' WHERE key IN (SELECT value FROM json_each(?))', ['1', '3']), [(2,)])
            self.assertEqual(self.raised(remote.Error, client.sql, 'SELEC').code, 'invalid_argument')
            self.raised(TypeError, client.sql, PEOPLE, (100,))
            self.raised(TypeError, client.sql, PEOPLE, datetime.timedelta(hours=1))
        token = self.member.run('token', 'create', 'analyst', '--sql', '--read', 'users')
        self.raised(remote.Denied, self.client(self.member, token=token).sql, COUNT)


if __name__ == '__main__':
    main()
