#!/usr/bin/env python3
"""Values keep their meaning in calls, in keys, and in the files of other programs."""
import datetime
import decimal
import enum
import json
import os
import math
import pathlib
import pty
import re
import subprocess
import sys
import unittest
import uuid

from rows_case import RowsCase

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'lib/python'))

REF = '123e4567-e89b-12d3-a456-426614174000'
AT = '2026-02-01T10:00:00Z'
BILL = {'total': '12.50', 'state': 'paid', 'due': '2026-02-01', 'at': AT, 'delay': '-PT1M', 'ref': REF, 'note': '',
        'count': '9007199254740993', 'level': 'NaN', 'tags': ['a'], 'image': [7]}
POSTGRES = '--format postgres'


def present(row):
    return {name: value for name, value in row.items() if value is not None}


class Values(RowsCase):
    def setUp(self):
        super().setUp()
        self.start(version='values')

    def get(self, path):
        status, body, _ = self.to.http('GET', path)
        self.assertEqual(status, 200, body)
        return json.loads(body)

    def bill(self, key=1):
        return present(self.get(f'/tables/bills/{key}?typed')['value'])

    def remarks(self, table, file, options=''):
        done = self.verb('import', table, '-', '--replace', *options.split(), given=file + '\n')
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr.decode()

    def test_each_interface_takes_and_shows_the_same_texts(self):
        text = json.dumps(BILL)
        self.call(self.to, 'bill', BILL)
        self.output('call', 'bill', text)
        with self.to.redis() as redis:
            redis.ask('bill', text)
            self.assertIn(b'24.00', redis.ask('twice', '12.0', 0))
            self.assertIn(b'smallest unit', redis.ask('twice', 1250, 0))
            self.assertIn(b'32 bits', redis.ask('twice', 0, '1e39'))
            self.assertIn(b'must be a date', redis.ask('bill', '[null,null,20261399]'))
        self.output('put', 'bills', 4, text)
        self.load('bills', json.dumps({'id': 5, **BILL}))
        self.assertEqual([self.bill(key) for key in range(1, 6)], [BILL] * 5)
        self.assertEqual(json.loads(self.output('get', 'bills', 1)), BILL)
        self.assertEqual(json.loads(self.output('query', 'same', text)), BILL)
        self.assertEqual(self.output('call', 'twice', '12.0', 0), b'"24.00"\n')
        self.assertEqual(self.to.http('POST', '/commands/twice', '[1.25, 0]')[1], '{"result":"2.50"}\n')
        self.assertIn('state:optional(u8{0=open;1=paid', self.get('/schema')['tables'][0]['meanings']['row'])
        row = self.get('/openapi.json')['components']['schemas']['table_samples_row']['properties']
        self.assertEqual(row['key']['format'], 'uuid')
        self.assertEqual(row['value']['properties']['state']['enum'], ['open', 'paid', 'shipped'])

    def test_a_consumer_gets_the_text_of_a_decimal_also_from_the_archive(self):
        member = self.start('archived', '--set', f'journal_dir={self.files}/archive', version='values')
        self.output('consumer', 'create', 'c')
        self.restart(member, member.program)
        self.call(member, 'bill', BILL)
        self.restart(member, member.program)
        self.assertEqual(self.get('/consumers/c/events')['events'][0]['value']['total'], '12.50')

    def test_python_sends_its_own_types(self):
        from flotilla.remote import Client
        client = self.enterContext(Client(self.to.address))
        own = {**BILL, 'total': decimal.Decimal('12.5'), 'state': enum.Enum('State', {'PAID': 'paid'}).PAID,
               'due': datetime.date(2026, 2, 1), 'at': datetime.datetime.fromisoformat('2026-02-01 11:00+01:00'),
               'delay': datetime.timedelta(minutes=-1), 'ref': uuid.UUID(REF)}
        own['level'] = -math.inf
        read = {**BILL, 'count': 2**53 + 1, 'level': -math.inf}
        self.assertEqual(client.query('same', own), read)
        client.call('bill', own)
        self.assertEqual(list(client.rows('bills', index='by_total', key=own['total'])), [(1, read)])
        self.assertRaisesRegex(ValueError, 'time zone', client.call, 'bill', {'at': datetime.datetime(2026, 2, 1)})

    def test_only_a_correction_or_an_import_stores_an_impossible_value(self):
        for due in '20261399', '"stored:20261399"':
            self.assertIn('must be a date', self.to.http('POST', '/commands/bill', f'{{"due":{due}}}')[1])
        self.assertIn(b'must be one of open', self.verb('put', 'bills', 1, '{"state":3}').stderr)
        self.assertIn(b'must be a date', self.verb('put', 'rates', '["paid",20261399]', 0).stderr)
        odd = {'state': 'stored:3', 'due': 'stored:20261399'}
        self.output('put', 'bills', 1, json.dumps(odd))
        self.remarks('bills', self.output('export', 'bills').decode())
        self.assertEqual(self.bill(), odd)

    def test_sql_takes_a_time_as_javascript_writes_it(self):
        self.output('put', 'bills', 1, json.dumps(BILL))
        for time, keys in ('2026-02-01T10:00:00.000Z', [[1]]), ('2026-02-01T10:00:00.001Z', []):
            statement = json.dumps({'sql': 'SELECT key FROM bills WHERE at = ?', 'args': [time]})
            self.assertEqual(json.loads(self.to.http('POST', '/sql', statement)[1])['result']['rows'], keys)

    def test_keys_have_texts_several_columns_or_numbers(self):
        self.load('rates', 'day,state,value\n2026-02-01,paid,12.0\n', '--key-column', 'state,day')
        self.assertEqual(self.output('get', 'rates', '["paid","2026-02-01"]'), b'"12.00"\n')
        self.assertEqual(self.output('ls', 'rates', 'paid'), b'["paid","2026-02-01"]  "12.00"\n')
        self.assertIn('--number-from', self.refused('bills', 'total\n0.12\n12.0\n'))
        self.load('bills', 'total\n0.12\n12.0\n', '--number-from', 7)
        self.assertEqual([row['key'] for row in self.get('/tables/bills?typed&index=by_total&key=12.0')['rows']], [8])
        advice = self.refused('bills', 'total\n5.00\n', '--number-from', 7)
        self.assertIn('above all its keys', advice)
        self.assertNotIn('--replace', advice)
        self.load('bills', 'total\n5.00\n', '--number-from', 9)
        self.assertEqual(list(self.rows('bills')), [7, 8, 9])
        for words in ('ls', 'bill'), ('get', 'bill', 7):
            self.assertIn(b'There is no table "bill"', self.verb(*words).stderr)
        stops = 'stops', 'trip,stop,value\na/b,1,x\n', '--key-column', 'trip,stop'
        self.assertIn('--key-separator', self.refused(*stops))
        self.load(*stops, '--key-separator', ':')
        self.assertEqual(self.rows('stops'), {'a/b:1': 'x'})

    def test_the_notations_of_other_programs_need_no_option(self):
        for file, wanted in (
                (f'id,ref,total,state\n1,{REF},12.00,Paid', {'ref': REF, 'total': '12.00', 'state': 'paid'}),
                ('id,delay\n1,-1 days +23:59:00', {'delay': '-PT1M'}),
                ('id;total;level\n1;12,50;1.25', {'total': '12.50', 'level': 1.25}),
                ('id;tags;image\n1;{a,"b, \\"c"};\\x00ff', {'tags': ['a', 'b, "c'], 'image': [0, 255]}),
                ('''id;tags\n1;['a\\x1b', "b's"]''', {'tags': ['a\x1b', "b's"]}),
                ('[{"id":1,"total":0.98999999999999999111,"tags":"[]"}]', {'total': '0.99', 'tags': []})):
            with self.subTest(file):
                self.assertEqual(self.remarks('bills', file), '')
                self.assertEqual(self.bill(), wanted)

    def test_a_refusal_names_the_option_that_gives_the_right_row(self):
        notes = '--columns id,note'
        earlier_export = f'key,{",".join(BILL)}\r\n1,1250' + ',' * 10
        for file, options, remedy, wanted in (
                ('1\t\\N', notes, POSTGRES, {}),
                ('1\ta\\\\b\\nc', notes, POSTGRES, {'note': 'a\\b\nc'}),
                ('1\t"a" b', notes, POSTGRES, {'note': '"a" b'}),
                ('1\ta\\tb', notes, '--escapes yes', {'note': 'a\tb'}),
                ('1\tC:\\new', notes, '--escapes no', {'note': 'C:\\new'}),
                ('2,\n1,""', notes, '--format plain-csv', {'note': ''}),
                ('2,\n1,""', notes, '--format exact-csv', {}),
                ('2|Low\n1|"Heroes"', notes, '--quotes no', {'note': '"Heroes"'}),
                ('2|Low\n1|"Heroes"', notes, '--quotes yes', {'note': 'Heroes'}),
                ('id|note\n1|"Untitled\n2|12"', '', '--quotes no', {'note': '"Untitled'}),
                (earlier_export, '', '--minor-units total', {'total': '12.50'}),
                (earlier_export, '', '--decimal .', {'total': '1250.00'}),
                ('id,total\n1,"1,250"', '--format plain-csv', '--decimal ,', {'total': '1.25'}),
                ('id,count\n1,NA', '', '--null NA', {}),
                ('id,at\n1,1769940000', '', '--time-unit at=s', {'at': AT}),
                ('[{"id":1,"at":1769940000000}]', '', '--time-unit ms', {'at': AT}),
                ('[{"id":1,"at":600000000}]', '', '--time-unit stored', {'at': '1970-01-01T00:10:00Z'}),
                ('{"key":1,"value":{"total":1250}}', '', '--minor-units total', {'total': '12.50'})):
            with self.subTest(file + remedy):
                self.assertIn(remedy.split()[0], self.refused('bills', file, '--replace', *options.split()))
                self.assertEqual(self.remarks('bills', file, f'{options} {remedy}'), '')
                self.assertEqual(self.bill(), wanted)

    def test_a_doubtful_file_is_refused_with_an_option_for_each_meaning(self):
        for file, *meanings in (
                ('id\tnote\n1\t\\N', ('--literal note', {'note': '\\N'}), ('--null \\N', {})),
                ('id\tnote\n1\tC:\\new', ('--escapes no', {'note': 'C:\\new'}), (POSTGRES, {'note': 'C:\new'})),
                ('id,total\n1,1250', ('--decimal .', {'total': '1250.00'}),
                 ('--minor-units total', {'total': '12.50'})),
                ('id,note\n1,""', ('--format exact-csv', {}), ('--format plain-csv', {'note': ''})),
                ('id,note\n1,\\x41', ('--literal note', {'note': '\\x41'}), ('--hex note', {'note': 'A'})),
                ('{"id":1,"delay":60000}', ('--time-unit s', {'delay': 'PT16H40M'}),
                 ('--time-unit ms', {'delay': 'PT1M'})),
                ('id,total,level\n1,"12,50",59.913', ('--decimal level=.', {'total': '12.50', 'level': 59.913}),
                 ('--decimal level=,', {'total': '12.50', 'level': 59913}))):
            for option, wanted in meanings:
                with self.subTest(file + option):
                    self.assertIn(option.split()[0], self.refused('bills', file, '--replace'))
                    self.assertEqual(self.remarks('bills', file, option), '')
                    self.assertEqual(self.bill(), wanted)
        self.assertIn('--minor-units', self.refused('bills', 'id,total\n1,12.00', '--minor-units', 'total'))
        self.remarks('bills', 'id\tnote\n1\t{"base64":"QQ=="}', POSTGRES)
        self.assertEqual(self.bill(), {'note': '{"base64":"QQ=="}'})
        self.assertIn('as a decimal', self.refused('bills', 'id,count\n1,12.00', '--replace'))
        self.assertIn('--stored-numbers', self.refused('bills', 'id,state\n1,99', '--replace'))
        self.assertIn('no such column', self.refused('bills', 'id,at\n1,5', '--time-unit', 'att=s'))

    def test_the_records_of_a_plain_table_have_one_shape(self):
        short, long = '{"id":2,"value":5}', '{"id":1,"value":7,"unit":"kg"}'
        self.assertIn('no table "a" yet', self.remarks('a', long + short))
        self.assertIn('--whole-rows', self.refused('b', short + long))
        self.remarks('b', short + long, '--whole-rows')
        self.assertEqual([self.rows('a'), self.rows('b')], [{'1': long, '2': short}] * 2)
        self.assertIn('no row has it', self.remarks('a', long, '--ignore-column units'))
        self.assertIn('orient="records"', self.refused('a', '{"id":{"0":1,"1":2},"item":{"0":"bolt","1":"nut"}}'))
        self.assertIn('is an object', self.refused('a', '{"id":{"$oid":"5f"},"item":"bolt"}'))

    def test_an_import_only_raises_a_sequence(self):
        for _ in range(2):
            self.call(self.to, 'bill', BILL)
        self.output('del', 'bills', 2)
        everything = self.output('export', '--all')
        self.start('copy', version='values')
        for wanted, options in (3, []), (4, ['--replace']):
            self.output('import', '-', *options, given=everything)
            self.assertEqual(int(self.output('call', 'bill', '{}')), wanted)
        self.to = self.member('without that command')
        self.assertIn(b'--skip-table', self.verb('import', '-', given=everything).stderr)
        self.output('import', '-', '--skip-table', 'bills', given=everything)
        for given, wanted in ('\1', '\2'), ('\5', '\5'):
            self.load('flotilla:sequences', json.dumps({'key': 'bill_ids', 'value': given}), '--replace')
            self.assertEqual(self.rows('flotilla:sequences'), {'bill_ids': wanted})

    def test_a_list_may_be_longer_than_one_in_a_call(self):
        image = ','.join(['7'] * 2_200_000)
        self.load('bills', f'{{"key":1,"value":{{"image":[{image}]}}}}')
        self.assertTrue(self.output('get', '--raw', 'bills', 1).endswith(b'\7' * 2_200_000))

    def test_a_dry_run_refuses_what_a_real_one_does(self):
        self.start('small', '--set', 'entry_bytes_max=64KiB', version='values')
        for table, file, said in (('bills', 'id,note\n1,' + 'x' * 65_500, 'entry_bytes_max'),
                                  ('bills', 'id,note\n1,a\n01,b', 'the key 1 is already'),
                                  ('words', f'key,value\n{"k" * 512},a', 'has 512 bytes'),
                                  ('redis:k0', 'key,value\na,b', 'Redis server')):
            for options in ['--dry-run'], []:
                self.assertIn(said, self.refused(table, file, *options))

    def test_plain_csv_has_what_other_programs_read_and_comes_back(self):
        self.call(self.to, 'bill', BILL)
        self.call(self.to, 'bill', {})
        file = self.output('export', 'bills', '--format', 'plain-csv').decode()
        self.assertEqual(file.split('\n')[1:3], [
            f'1,12.50,paid,2026-02-01,{AT},-00:01:00,{REF},"",9007199254740993,NaN,"[""a""]",[7]', '2' + ',' * 11])
        self.assertEqual(self.remarks('bills', file), '')
        self.assertEqual([self.bill(1), self.bill(2)], [BILL, {}])

    def test_no_export_controls_a_terminal(self):
        self.output('put', 't', 'a', '\x1b[31m\x9b\x07\rred')
        for form in 'jsonl', 'csv', 'exact-csv', 'plain-csv':
            screen, terminal = pty.openpty()
            subprocess.run([self.program.path, 'export', 't', '--format', form, '-c', self.to.address], check=True,
                           stdout=terminal, stderr=subprocess.DEVNULL, env=self.program.environment)
            shown = b''
            while b'red' not in shown:
                shown += os.read(screen, 4096)
            os.close(screen)
            os.close(terminal)
            self.assertRegex(shown, re.escape(rb'\u001b[31m\u009b\u0007\u000dred'))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
