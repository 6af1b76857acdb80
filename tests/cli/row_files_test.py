#!/usr/bin/env python3
"""Files as people save them give the right rows, or an error that names the line and the cause."""
import base64
import csv
import gzip
import io
import json
import random
import sys
import unittest

from rows_case import HEADER, RowsCase

PLAIN = 'key,value\nZoë,"a ""b"", c"\n007,東京😀\n'
AWKWARD = ['=1+1', "'=1+1", "''@x", '+49 30', '-5', '-x', ' =x', '\t1', 'a;=1', '"', ' ', 'a\r\nb\rc\n', '\0', '\x1a',
           '\ufeffx', '{"base64":"AA=="}', 'NULL', 'key', 'value', '＝1']


def lines(rows):
    return ''.join(json.dumps(row) + '\n' for row in rows)


class Files(RowsCase):
    def setUp(self):
        super().setUp()
        self.start()

    def test_the_way_of_saving_changes_no_row(self):
        wanted = {'Zoë': 'a "b", c', '007': '東京😀'}
        objects = [{'key': key, 'value': value} for key, value in wanted.items()]
        texts = [PLAIN, PLAIN[:-1], PLAIN.replace('\n', '\r\n'), PLAIN.replace('\n', '\r'), PLAIN.replace('\n', ',,\n'),
                 'Report "Q4", by key figures\n\n' + PLAIN + ',\n\n',
                 'sep=;\nValue;ID\n"a ""b"", c";Zoë\n;\n東京😀;007\n', 'key\tvalue\nZoë\ta "b", c\n007\t東京😀',
                 'key, value\nZoë, "a ""b"", c"\n007, 東京😀\n', PLAIN.replace('007', '\ufeffkey,value\n007'),
                 lines(objects).replace('\n', '\r\n\r\n'), json.dumps(objects, indent=2, ensure_ascii=False)]
        files = [[text.encode()] for text in texts]
        for text in PLAIN, texts[-1]:
            files += [[text.encode('utf-8-sig')], [text.encode('utf-8-sig'), '--encoding', 'utf8']]
            files += [[text.encode(name), '--encoding', name] for name in ('utf-16', 'utf-16le', 'utf-16be', 'utf-32')]
        for number, file in enumerate(files):
            with self.subTest(file):
                self.load(number, *file)
                self.assertEqual(self.rows(number), wanted)
        self.load('windows', 'a;5 €'.encode('cp1252'), '--encoding', 'windows-1252', '--columns', 'key, value')
        self.assertEqual(self.rows('windows'), {'a': '5 €'})

    def test_a_file_in_another_encoding_than_the_named_one_is_refused(self):
        for text in PLAIN, '"key";"value"\r\n"a";"1"\r\n', lines([{'key': 'a', 'value': '1'}]):
            for saved_as, said, *options in (
                    ('utf-16', 'Add --encoding utf-16'), ('utf-32', '--encoding utf-32'),
                    ('utf-16', 'Add --encoding utf-16', '--skip-lines', 1),
                    ('utf-16le', 'zero byte.*--encoding utf-16le'), ('utf-16be', 'zero byte.*--encoding .*utf-16be'),
                    ('utf-16', 'zero byte.*--encoding', '--encoding', 'latin1'),
                    ('utf-16', 'not utf-16be. Use --encoding utf-16', '--encoding', 'utf-16be'),
                    ('utf-8-sig', 'mark of UTF-8.*Leave out --encoding', '--encoding', 'latin1')):
                with self.subTest(text=text, saved_as=saved_as, options=options):
                    self.assertRegex(self.refused('t', text.encode(saved_as), *options), 'line 1: .*' + said)
        self.assertEqual(self.output('export', '--all'), b'')

    def test_a_mark_removes_the_apostrophes_of_an_export_in_each_encoding(self):
        for name, saved_as in ('utf-16', 'utf-16le'), ('utf-16', 'utf-16be'), ('utf-16le', 'utf-16le'):
            self.load(name + saved_as, "\ufeffkey,value\na,'=1\n".encode(saved_as), '--encoding', name)
            self.assertEqual(self.rows(name + saved_as), {'a': '=1'})

    def test_a_script_of_sql_is_utf8(self):
        script = "SELECT 1 a;\r\nSELECT hex('é\r\n\ufeff') b;\r\n"
        self.assertIn(b'C3A90D0AEFBBBF', self.output('sql', given=('.tables\r\n' + script).encode('utf-8-sig')))
        for saved_as, said in ('utf-16', 'line 1: .*UTF-16'), ('utf-16be', 'line 1: .*UTF-16'), ('cp1252', 'line 2: '):
            done = self.verb('sql', given=script.encode(saved_as, 'ignore'))
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr.decode(), said + '.*Save the file as UTF-8')

    def test_options_settle_what_a_file_leaves_open(self):
        text = '#key\tvalue\na\t"Heroes\n# a "note\nb\nc\t12"\n#'
        for table, header in ('a', ['--key-column', '#key']), ('b', ['--columns', 'key,value']):
            self.load(table, text, '--quotes', 'no', '--comment', '#', '--short-rows', *header)
            self.assertEqual(self.rows(table), {'a': '"Heroes', 'b': '', 'c': '12"'})
        self.assertIn(b'Line 2 has no end', self.verb('import', 'c', '-', given='key,value\na,cut o').stderr)

    def test_rows_and_characters_may_cross_any_border_of_a_read(self):
        wanted = {str(n): '😀"\r\n' * (n % 23) + 'x' * (200_000 if n == 900 else 0) for n in range(3000)}
        table = io.StringIO()
        csv.writer(table).writerows([('key', 'value'), *wanted.items()])
        objects = lines({'key': key, 'value': value} for key, value in wanted.items())
        for number, text in enumerate((table.getvalue(), objects)):
            self.load(number, text.encode('utf-16'), '--encoding', 'utf-16')
            self.assertEqual(self.rows(number), wanted)
            self.assertIn(f'line {text.count(chr(10)) + 1}:', self.refused(number, text + 'odd', '--dry-run'))

    def test_a_record_keeps_its_digits_in_a_plain_table(self):
        self.load('a', '{"id": 7, "price": 1.10, "pin": 1, "n": [123456789012345678901234567890, "a b"]}',
                  '--ignore-column', 'pin')
        self.assertEqual(self.rows('a'), {'7': '{"id":7,"price":1.10,"n":[123456789012345678901234567890,"a b"]}'})
        self.load('b', 'zip,value,town\n01234,1,Aue\n', '--key-column', 'zip')
        self.assertEqual(self.rows('b'), {'01234': '{"zip":"01234","value":"1","town":"Aue"}'})

    def test_cells_become_the_types_of_their_fields(self):
        wanted = {1: {'first_name': 'Ann', 'cents': -1234567, 'rate': 1234.5, 'paid': True, 'due': '2026-02-01',
                      'seen': '1970-01-01T00:00:01.5Z', 'delay': 'PT1M30S', 'note': None}}
        header = HEADER + ',seen,delay,note\n'
        for file, *options in (
                [header + '1,Ann,-1234567,1.2345e3,1.0,2026-02-01,1970-01-01T01:00:01.5+01:00,90s,'],
                [header + '1.0,Ann,"-1,234,567","1,234.50",YES,2/1/2026,1/1/1970 12:00:01.5 AM,1m30s,',
                 '--dates', 'mdy'],
                [header.replace(',', ';') + '01;Ann;−1 234 567;1.234,5;1;01.02.2026;01.01.1970 00:00:01,5;PT90S;'],
                [json.dumps({'id': '1', **wanted[1], 'due': 'February 1, 2026', 'cents': -1234567.0})],
                ['more,' + header + 'x,1,Ann,(1234567),1234.5,t,01-Feb-2026,stored:1500,0:01:30,']):
            with self.subTest(file):
                self.load('payments', file, '--replace', *options)
                self.assertEqual(self.rows('payments'), wanted)

    def test_what_is_wrong_or_ambiguous_is_named_and_stores_nothing(self):
        good = HEADER + '\n1,Ann,5,1,no,2026-01-01\n'
        pair = '{"key":"a","value":"1"}\n'
        for table, file, said, *options in (
                ('payments', good + '2,Bo,1.234,1,no,2026-01-01', 'line 3: "1.234" in the column cents .*--decimal'),
                ('payments', good + '2,Bo,5,"1,234",no,2026-01-01', 'line 3: .*--decimal'),
                ('payments', good + '2,Bo,1.2E+15,1,no,2026-01-01', 'line 3: .*rounded'),
                ('payments', good + '2,Bo,1.5,1,no,2026-01-01', 'line 3: .*whole number'),
                ('payments', good + f'2,Bo,{2**63},1,no,2026-01-01', 'line 3: .*cents must be an integer'),
                ('payments', good + '2,Bo,,1,no,2026-01-01', 'line 3: .*not optional'),
                ('payments', good + '2,Bo,5,1,no,01/02/2026', 'line 3: .*--dates'),
                ('payments', good + '2,Bo,5,1,no,46023', 'line 3: .*without a unit'),
                ('payments', good + '2,Bo,5,1,no,2026-01-01 12:00', 'line 3: .*more precise'),
                ('payments', good + '2,Bo,0,1,no,2026-01-01', 'line 3: a payment needs an amount'),
                ('payments', good + '1,Bo,5,1,no,2026-01-01', 'line 3: the key 1 is already'),
                ('payments', good.replace('due', 'due,notes'), 'line 1: the table has no column "notes"'),
                ('payments', good.replace('rate', 'ratio'), 'line 1: the column "rate" is not among'),
                ('t', 'a,1\nb,2\n', 'line 1: .*--columns'),
                ('t', 'a,1\nid,2\nb,3', 'line 2: .*--skip-lines 1'),
                ('t', 'code,name,own\nde,German\nid,Indonesian,Bahasa\n', 'line 3: .*--key-column'),
                ('t', 'key\tvalue\na\t"Heroes\nb\t12"\n', 'line 2: .*--quotes no'),
                ('payments', '{"id":1,"first_name":"","cents":1,"rate":1,"paid":1,"due":46054}',
                 '46054 .* without a unit'),
                ('t', PLAIN + 'x', 'line 4: this row has 1 cells'),
                ('t', PLAIN + 'x,1,2', 'line 4: this row has 3 cells'),
                ('t', PLAIN + 'x,"1\ny,2', 'line 4: .*never closed'),
                ('t', PLAIN + 'x,"1"2', 'line 4: text follows'),
                ('t', PLAIN + '007,again', 'line 4: the key "007" is already'),
                ('t', PLAIN + 'k' * 512 + ',1', 'line 4: the key has 512 bytes'),
                ('t', PLAIN + ',' * 20_000, 'line 4: .*more than 16384 cells'),
                ('t', PLAIN.encode() + b'caf\xe9,1', 'line 4: .*--encoding'),
                ('t', (PLAIN + 'x,yz').encode('utf-16')[:-1], 'line 4: .*no text in utf-16', '--encoding', 'utf-16'),
                ('t', gzip.compress(PLAIN.encode()), 'compressed'),
                ('t', PLAIN, 'no such column', '--ignore-column', 'pasword'),
                ('t', pair + r'{"key":"b","value":"C:\Users"}', 'line 2, column 24: .*backslash'),
                ('t', pair + '{"key":"b",,"value":"1"}', 'line 2, column 12'),
                ('t', pair + '{"key":"b","value":"1"\n' + pair, 'line 3, column 1'),
                ('t', '[' + pair, 'cut off'),
                ('t', pair + '{"key":"b","key":"c","value":"1"}', 'line 2: .*twice'),
                ('redis:k0', pair, 'belong to the Redis server'),
                ('redis:k0', pair, 'belongs to the library', '--duplicates')):
            with self.subTest(said):
                self.assertRegex(self.refused(table, file, *options), said + '.*\nNothing was stored')
        self.assertEqual(self.output('export', '--all'), b'')

    def fill_with_awkward_rows(self):
        generator = random.Random(1)
        binary = [{'base64': base64.b64encode(generator.randbytes(n)).decode()} for n in range(2, 40)]
        texts = [{'key': text, 'value': text} for text in AWKWARD + binary if text not in ('\0', 'key')]
        self.load('plain', lines([*texts, {'key': 'key', 'value': 'value'}, {'key': '\0', 'value': ''}]))
        self.load('words', lines([*texts, {'key': '', 'value': ''}]))
        for n, text in enumerate([*AWKWARD, '', None, 'priceless', binary[9]]):
            self.call(self.to, 'store', [n, text or ''],
                      [generator.random(), [-0.0, 1.234, 1e300, 5e-324, 2.0**63][n % 5], 2**64 - 1, {-n: text or ''},
                       {'=': True}, [1, [1, 'x']], ['a', [['b', []]]], text])
        self.load('payments', lines({'key': -n, 'value': ['', 1, 0, True, due, seen, -n]} for n, (due, seen) in
                                    enumerate([(20260231, -1), (0, 2**63 - 1), (10101, 0), (99991231, 10**12 + 10)])),
                  '--stored-numbers')
        return 'plain', 'words', 'things', 'payments'

    def test_each_export_imports_again_to_the_same_bytes(self):
        tables = self.fill_with_awkward_rows()
        stored = {table: json.loads(self.to.http('GET', f'/tables/{table}')[1])['rows'] for table in tables}
        for form in 'jsonl', 'csv', 'exact-csv', 'plain-csv':
            files = {table: self.output('export', table, '--format', form) for table in tables}
            self.start(form)
            for table, file in files.items():
                self.load(table, file)
                self.assertEqual(json.loads(self.to.http('GET', f'/tables/{table}')[1])['rows'], stored[table], form)

    def test_only_the_exact_csv_has_formulas(self):
        self.fill_with_awkward_rows()
        self.output('export', 'plain', self.files / 'sheet.csv')
        with open(self.files / 'sheet.csv', encoding='utf-8-sig', newline='') as sheet:
            risky = {cell for row in csv.reader(sheet) for cell in row if cell.lstrip(' ').startswith((*'=+-@\t\r＝',))}
        self.assertEqual(risky, {'-5'})
        self.assertIn(b'\n"=1+1","=1+1"\r\n', self.output('export', 'plain', '--format', 'exact-csv'))
        self.assertIn(b'exists', self.verb('export', 'words', self.files / 'sheet.csv').stderr)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
