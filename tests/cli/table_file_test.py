#!/usr/bin/env python3
"""`flotilla serve --tables`, and the other subcommands on the tables of a file."""
import json
import sys
import unittest

from program_case import ProgramCase, wait_until

TABLES = '''// A small shop.
{"customers": {"key": "i32", "row": {"email": "text", "tags": "set(text)"},
               "parts": {"by_email": {"unique": ["email"], "ignore_case": true}}},
 "orders": {"key": {"customer": "i32", "number": "i32"}, "row": {"price": "decimal(2)", "state": "enum(open, paid)"},
            "parts": {"of": {"reference": ["customer"], "target": "customers", "cascade": true},
                      "sales": {"total": ["state"], "sum": ["price"]}}}}
'''


class TableFile(ProgramCase):
    def file(self, name, text):
        (self.files / name).write_text(text)
        return self.files / name

    def shop(self):
        member = self.member('shop', '--tables', self.file('tables.json', TABLES))
        member.run('migrate')
        for table, rows in [('customers', 'id,email,tags\n1,ann@a,"[""b"",""a""]"\n2,bob@a,[]\n'),
                            ('orders', 'customer,number,price,state\n1,1,2.50,paid\n2,1,1.25,paid\n')]:
            member.run('import', table, self.file('rows.csv', rows))
        return member

    def test_the_tools_work_on_the_tables_and_follow_their_rules(self):
        member = self.shop()
        self.assertEqual(json.loads(member.run('get', 'customers', 1)), {'email': 'ann@a', 'tags': ['a', 'b']})
        self.assertIn('3.75', member.run('sql', 'SELECT * FROM "orders.sales"'))
        self.assertIn('by_email', member.http('GET', '/schema')[1])
        self.assertIn('bob@a', member.http('GET', '/tables/customers?typed&index=by_email&key=BOB@a')[1])
        twin = '{"email": "Ann@a", "tags": []}'
        self.assertIn('by_email', self.refusal('put', '-c', member.address, 'customers', 3, twin))
        orphan = self.file('orphan.csv', 'customer,number,price,state\n7,1,1.00,open\n')
        self.assertRegex(self.refusal('import', '-c', member.address, 'orders', orphan), 'line 2: .*row 7')
        self.assertNotEqual(member.http('PUT', '/tables/customers/3', 'raw')[0], 204)
        exported = member.run('export', '--all')
        copy = self.member('copy', '--config', self.file('copy.toml', f'tables = "{self.files}/tables.json"'))
        copy.run('migrate')
        copy.run('import', self.file('all.jsonl', exported))
        self.assertEqual(copy.run('export', '--all'), exported)
        self.assertIn('orders', member.run('del', 'customers', 2))
        self.assertIn('2.5', member.run('sql', 'SELECT * FROM "orders.sales"'))

    def restarted(self, member, row, edits):
        member.close()
        return self.member('data', '--tables',
                           self.file('t.json', json.dumps({'t': {'key': 'i32', 'row': row, **edits}})))

    def two_prices(self):
        file = self.file('t.json', '{"t": {"key": "i32", "row": {"price": "i32", "next": "i32"}}}')
        member = self.member('data', '--tables', file)
        member.run('migrate')
        member.run('put', 't', 1, '{"price": 1, "next": 2}')
        return member

    def test_put_stores_no_other_row_while_a_removal_waits(self):
        edits = {'edits': [{'removed': 'next', 'type': 'i32', 'position': 2}]}
        member = self.restarted(self.two_prices(), {'price': 'i32'}, edits)
        self.assertIn('migrate', self.refusal('put', '-c', member.address, 't', 1, '{"price": 3, "next": 4}'))
        self.assertEqual(json.loads(member.run('get', 't', 1)), {'price': 1, 'next': 2})
        self.assertIn('?typed', member.http('GET', '/tables/t/1')[1])

    def test_a_field_takes_the_name_of_another_by_the_advice(self):
        member = self.two_prices()
        member.close()
        renamed = {'renamed': 'next', 'to': 'price'}
        file = self.file('t.json', json.dumps({'t': {'key': 'i32', 'row': {'price': 'i32'}, 'edits': [renamed]}}))
        said = self.refusal('serve', member.directory, '--listen', member.address, '--tables', file)
        self.assertIn('Remove price alone', ' '.join(said.split()))
        removed = {'removed': 'price', 'type': 'i32', 'position': 1}
        member = self.restarted(member, {'next': 'i32'}, {'edits': [removed]})
        member.run('migrate')
        member = self.restarted(member, {'price': 'i32'}, {'edits': [{'finished': 'removed_price'}, renamed]})
        member.run('migrate')
        self.assertEqual(json.loads(member.run('get', 't', 1)), {'price': 2})

    def test_the_subcommands_for_a_stopped_member_take_the_file(self):
        member = self.shop()
        member.close()
        tables = ['--tables', self.files / 'tables.json']
        self.program.run('doctor', member.directory, *tables)
        other = self.file('other.json', TABLES.replace('"reference": ["customer"]', '"reference": ["number"]'))
        self.assertIn('orders.of', self.program.attempt('doctor', member.directory, '--tables', other).stdout)
        entry = self.program.run('log', member.directory, '--command', 'import:orders', *tables).split()[0]
        self.assertIn('orders.sales', self.program.run('explain', member.directory, entry, *tables))
        self.program.run('replay', member.directory, self.files / 'new', *tables)
        self.assertIn('--tables', self.refusal('serve', member.directory, '--listen', member.address))

    def test_an_edit_migrates_by_itself_unless_that_is_turned_off(self):
        self.shop().close()
        edited = self.file('edited.json', TABLES.replace(
            '"set(text)"},', '"set(text)", "tier": "u8"}, "edits": [{"added": "tier", "default": 3}],'))
        member = self.member('shop', '--tables', edited, '--auto-migrate=false')
        self.assertIn('added_tier', member.run('migrate', '--dry-run'))
        member.close()
        member = self.member('shop', '--tables', edited)
        wait_until('the row has its default', lambda: '"tier":3' in member.run('get', 'customers', 2))

    def test_a_mistake_names_the_file_and_the_line_and_starts_nothing(self):
        wrong = self.file('wrong.json', TABLES.replace('cascade', 'cascades'))
        self.assertIn('wrong.json, line 5: the part "of" cannot have "cascades"',
                      self.refusal('serve', self.files / 'data', '--tables', wrong))
        self.assertIn('absent.json', self.refusal('serve', self.files / 'data', '--tables', self.files / 'absent.json'))
        self.assertFalse((self.files / 'data').exists())


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
