#!/usr/bin/env python3
"""How results leave a member, and what happens if their caller goes. ledger_case.py has the usage."""
import contextlib
import json
import socket
import sqlite3
import subprocess

from ledger_case import LedgerCase, main

NUMBERS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) '


class Results(LedgerCase):
    def send(self, statement: str) -> socket.socket:
        host, port = self.member.address.rsplit(':', 1)
        client = self.enterContext(socket.create_connection((host, int(port))))
        body = json.dumps({'sql': statement})
        client.sendall(f'POST /sql?timeout=60s HTTP/1.1\r\nHost: {self.member.address}\r\n'
                       f'Content-Length: {len(body)}\r\n\r\n{body}'.encode())
        return client

    def test_statements_end_when_their_http_clients_have_gone(self) -> None:
        clients = [self.send(NUMBERS + 'SELECT count(*) FROM n') for _ in range(6)]
        while 'in time' not in self.member.http('POST', '/sql?timeout=50ms', '{"sql": "SELECT 1"}')[1]:
            pass
        for client in clients:
            client.close()
        self.assertEqual(self.verb('sql', '--timeout', '20s', 'SELECT 1 a'), 'a\n1\n')

    def test_a_client_that_has_only_finished_writing_gets_its_answer(self) -> None:
        client = self.send(NUMBERS + 'SELECT max(i) FROM (SELECT i FROM n LIMIT 2000000)')
        client.shutdown(socket.SHUT_WR)
        self.assertRegex(client.makefile().read(), r'(?s)^HTTP/1.1 200 .*\[\[2000000\]\]')

    def test_a_large_result_comes_from_one_snapshot(self) -> None:
        self.fill([{}], ['lines'])
        statement = NUMBERS + ("SELECT i, printf('%.1000c', 'x') pad, (SELECT count(*) FROM lines WHERE key <= i) rows "
                               'FROM n LIMIT 40000')
        self.assertIn('export --sql', self.verb('sql', statement, status=1))
        with subprocess.Popen(self.words('export', '--sql', statement), env=self.program.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as export:
            assert export.stdout is not None
            export.stdout.readline()
            self.verb('import', 'links', '-', given='playlist,track\n1,2\n')
            self.verb('import', 'lines', '-', given=self.verb('export', 'lines').replace('"key":1', '"key":2'))
            rows = [(row['i'], row['rows']) for row in map(json.loads, export.stdout)]
        self.assertEqual((export.returncode, rows), (0, [(i, 1) for i in range(2, 40001)]))

    def test_an_export_ends_with_its_reader_and_leaves_no_file_after_an_error(self) -> None:
        for _ in range(3):
            with subprocess.Popen(self.words('export', '--sql', NUMBERS + 'SELECT i FROM n'),
                                  env=self.program.environment, stdout=subprocess.PIPE) as export:
                assert export.stdout is not None
                self.assertEqual(export.stdout.readline(), b'{"i":1}\n')
                export.kill()
        for name in 'a.csv', 'a.sqlite':
            self.assertIn('malformed JSON', self.verb(
                'export', '--sql', NUMBERS + "SELECT json(iif(i < 50000, i, '{')) FROM n", self.files / name, status=1))
            self.assertEqual(list(self.files.glob('a.*')), [])

    def test_texts_stay_texts_and_decimals_keep_their_places(self) -> None:
        self.fill([{'note': '=1+1', 'price': '-12.50', 'rate': '0.0001', 'hash': str(2**63)}], ['lines'])
        statement = 'SELECT note, price, rate * 0.1 small, day, refund, hash, parts FROM lines WHERE key = ?'
        header = 'note,price,small,day,refund,hash,parts'
        right = f'\ufeff{header}\r\n"\'=1+1",-12.50,0.00001,2026-01-31,,{2**63},[]\r\n'
        self.assertEqual(self.verb('sql', '--format', 'csv', statement, 1), right)
        self.assertEqual(self.verb('export', '--format', 'csv', '--sql', statement, '--parameter', 1), right)
        self.assertEqual(self.verb('sql', '--format', 'csv', statement, 2), f'\ufeff{header}\r\n')
        self.assertEqual(self.verb('sql', '--csv', statement, 1), right)
        self.assertEqual(json.loads(self.verb('sql', '--format', 'jsonl', statement, 1)),
                         {'note': '=1+1', 'price': '-12.50', 'small': '0.00001', 'day': '2026-01-31', 'refund': None,
                          'hash': 2**63, 'parts': []})
        self.assertEqual(self.verb('export', '--sql', 'SELECT ? a, ? a', '--parameter', '[1,2]', '--parameter', 'null'),
                         '{"a":"[1,2]","a_":null}\n')

    def test_a_sqlite_file_has_typed_columns_and_rounds_nothing(self) -> None:
        self.fill([{'price': '12.50', 'rebate': '0.10', 'hash': 7, 'gift': True},
                   {'rebate': '1234567890123456.78', 'hash': str(2**64 - 1)}], ['lines'])
        self.verb('import', 'links', '-', given='playlist,track\n1,2\n')
        self.verb('put', 'plain', 'k', 'v')
        self.verb('export', '--all', self.files / 'all.sqlite')
        self.verb('export', '--sql', 'SELECT day, sum(price) AS sum FROM lines', self.files / 'sums.sqlite')
        with contextlib.closing(sqlite3.connect(self.files / 'all.sqlite')) as file:
            self.assertEqual(file.execute('PRAGMA integrity_check').fetchall(), [('ok',)])
            self.assertEqual(file.execute("SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY 1").fetchall(),
                             [('Tags#1',), ('_SQLite_tags',), ('files',), ('indexed_lines',), ('labels',), ('lines',),
                              ('links',), ('tags#2',), ('words',)])
            types = dict(file.execute("SELECT name, type FROM pragma_table_info('lines')"))
            self.assertEqual([types[name] for name in ('key', 'price', 'rebate', 'placed', 'day', 'gift', 'weight')],
                             ['INTEGER', 'DECIMAL(18,2)', 'TEXT', 'TIMESTAMP', 'DATE', 'BOOLEAN', 'REAL'])
            self.assertEqual(file.execute('SELECT key, price, rebate, hash, gift, sent FROM lines').fetchall(),
                             [(1, 12.5, '0.10', f'{7:020}', 1, None),
                              (2, 0, '1234567890123456.78', str(2**64 - 1), 0, None)])
            self.assertEqual(file.execute('SELECT * FROM links').fetchall(), [(1, 2)])
        with contextlib.closing(sqlite3.connect(self.files / 'sums.sqlite')) as file:
            self.assertEqual(file.execute('SELECT * FROM result').fetchall(), [('2026-01-31', 12.5)])
        self.assertIn('--sql', self.verb('export', 'plain', self.files / 'plain.sqlite', status=1))
        self.assertIn('pipe', self.verb('export', '--all', '--format', 'sqlite', status=1))

    def test_a_sqlite_file_renames_the_tables_whose_names_sqlite_cannot_have(self) -> None:
        names = 'Tags', 'tags', 'SQLite_tags'
        for name in names:
            self.verb('import', name, '-', given=f'key\n{name}\n')
        self.verb('export', '--all', self.files / 'all.sqlite')
        self.verb('export', 'tags', self.files / 'one.sqlite')
        with contextlib.closing(sqlite3.connect(self.files / 'all.sqlite')) as file:
            for name, in_file in zip(names, ('Tags#1', 'tags#2', '_SQLite_tags')):
                self.assertEqual(file.execute(f'SELECT key FROM "{in_file}"').fetchall(), [(name,)])
        with contextlib.closing(sqlite3.connect(self.files / 'one.sqlite')) as file:
            self.assertEqual(file.execute('SELECT key FROM tags').fetchall(), [('tags',)])

    def test_a_sqlite_file_spells_times_as_sqlite_does(self) -> None:
        self.fill([{'sent': '2026-01-31T10:30:00Z'}], ['lines'])
        self.verb('export', 'lines', self.files / 'table.sqlite')
        self.verb('export', '--sql', 'SELECT * FROM lines', self.files / 'result.sqlite')
        for name, table in ('table', 'lines'), ('result', 'result'):
            with contextlib.closing(sqlite3.connect(self.files / f'{name}.sqlite')) as file:
                self.assertEqual(file.execute(f"SELECT placed, sent FROM {table} WHERE placed < '2026-01-31 12:00'")
                                 .fetchall(), [('2026-01-31 10:30:00.000000', '2026-01-31 10:30:00')])

    def test_a_sqlite_file_has_a_blob_for_a_text_that_is_no_utf8(self) -> None:
        self.verb('export', '--sql', "SELECT CAST(x'ff' AS TEXT)", self.files / 'bytes.sqlite')
        with contextlib.closing(sqlite3.connect(self.files / 'bytes.sqlite')) as file:
            self.assertEqual(file.execute('SELECT * FROM result').fetchall(), [(b'\xff',)])

    def test_a_blob_leaves_as_a_blob_whatever_its_bytes(self) -> None:
        text, empty, binary = {'base64': 'YWI='}, {'base64': ''}, {'base64': '/wA='}
        row = {'key': text, 'value': {'data': empty, 'preview': binary, 'chunks': [binary]}}
        self.verb('import', 'files', '-', given=json.dumps(row))
        statement = 'SELECT key, data, preview, substr(key || preview, 3), chunks->>0 FROM files WHERE key = ?'
        result = self.result(statement, text)
        self.assertEqual((result['types'], result['rows']), (['blob'] * 5, [[text, empty, binary, binary, binary]]))
        self.verb('export', 'files', self.files / 'table.sqlite')
        self.verb('export', '--sql', 'SELECT * FROM files', self.files / 'result.sqlite')
        for name, table in ('table', 'files'), ('result', 'result'):
            with contextlib.closing(sqlite3.connect(self.files / f'{name}.sqlite')) as file:
                self.assertEqual(file.execute(f"SELECT type FROM pragma_table_info('{table}')").fetchall(),
                                 [('BLOB',)] * 3 + [('TEXT',)])
                self.assertEqual(file.execute(f'SELECT key, data, preview FROM {table}').fetchall(),
                                 [(b'ab', b'', b'\xff\0')])

    def test_a_long_sum_leaves_exactly(self) -> None:
        self.fill([{'price': '123456789012.30', 'rate': '1.0001'}], ['lines'])
        statement = 'SELECT sum(price * rate) s FROM lines'
        self.assertEqual(self.verb('sql', '--format', 'jsonl', statement), '{"s":"123469134691.201230"}\n')
        self.assertEqual(self.verb('sql', statement), 's\n123469134691.201230\n')
        self.verb('export', '--sql', statement, self.files / 'sum.sqlite')
        with contextlib.closing(sqlite3.connect(self.files / 'sum.sqlite')) as file:
            self.assertEqual(file.execute('SELECT s FROM result').fetchall(), [('123469134691.201230',)])

    def test_a_sqlite_file_has_the_digits_of_a_decimal_and_not_those_of_its_double(self) -> None:
        self.fill([{'price': '0.10', 'rate': '891485872086.9100'},
                   {'price': '90000000000000100.00', 'rate': '922337203685477.5807'}], ['lines'])
        self.verb('export', 'lines', self.files / 'table.sqlite')
        self.verb('export', '--sql', 'SELECT price, rate FROM lines', self.files / 'result.sqlite')
        for name, table in ('table', 'lines'), ('result', 'result'):
            with contextlib.closing(sqlite3.connect(self.files / f'{name}.sqlite')) as file:
                self.assertEqual(file.execute(f'SELECT price, rate FROM {table}').fetchall(),
                                 [('0.10', '891485872086.9100'), ('90000000000000100.00', '922337203685477.5807')])

    def test_a_list_of_words_keeps_the_word_that_is_its_heading(self) -> None:
        self.verb('import', 'words', '-', given='key\napple\nkey\n')
        right = '"key"\n"apple"\n"key"\n'
        self.assertEqual(self.verb('export', 'words', '--format', 'plain-csv'), right)
        self.assertIn('2 rows', self.verb('import', 'words', '-', '--replace', given=right))
        self.assertIn('2 rows', self.verb('import', 'links', '-', given='playlist,track\n1,2\nplaylist,track\n1,3\n'))

    def test_a_table_of_keys_has_its_natural_file(self) -> None:
        for given in ('playlist,track\n1,2\n', 'playlist,track,value\n1,3,{}\n', '{"playlist":1,"track":4}\n',
                      'playlist,track,comment\n1,5,skipped\n'):
            self.verb('import', 'links', '-', given=given)
        self.assertEqual(self.verb('export', 'links', '--format', 'plain-csv'),
                         '"playlist",track\n1,2\n1,3\n1,4\n1,5\n')
        before = self.verb('export', 'links')
        for name in 'csv', 'plain-csv', 'jsonl':
            self.verb('import', 'links', '-', '--replace', given=self.verb('export', 'links', '--format', name))
            self.assertEqual(self.verb('export', 'links'), before)


if __name__ == '__main__':
    main()
