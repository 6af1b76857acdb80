#!/usr/bin/python3
"""Keeps a copy in a real PostgreSQL. Arguments: the programs flotilla, declared_tables and to_postgres.py."""
import base64
import contextlib
import decimal
import glob
import json
import math
import os
import re
import runpy
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
import uuid

from nats_test import ExportCase, application, wait_until

try:
    import psycopg
    from psycopg.rows import dict_row
except ImportError:
    psycopg = None

INITDB = max(glob.glob('/usr/lib/postgresql/*/bin/initdb'), default=None) or shutil.which('initdb')


def encoded(data):
    return {'base64': base64.b64encode(data).decode()}


class Postgres(ExportCase):
    @classmethod
    def setUpClass(cls):
        home = cls.enterClassContext(tempfile.TemporaryDirectory())
        how = {'cwd': home}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(home, 'nobody')
            how['user'] = 'nobody'
        subprocess.run([INITDB, '-U', 'test', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync', 'data'],
                       check=True, stdout=subprocess.DEVNULL, **how)
        words = ['-D', 'data', '-k', home, '-h', '', '-F', '-c', 'log_min_messages=panic']
        server = cls.enterClassContext(subprocess.Popen([os.path.dirname(INITDB) + '/postgres', *words], **how))
        cls.addClassCleanup(server.send_signal, signal.SIGQUIT)
        cls.target = f'host={home} user=test dbname=postgres'

        def connect():
            with contextlib.suppress(psycopg.OperationalError):
                return psycopg.connect(cls.target, autocommit=True, row_factory=dict_row, prepare_threshold=None)
        cls.db = cls.enterClassContext(wait_until('PostgreSQL is ready', connect))

    def setUp(self):
        super().setUp()
        self.db.execute('DROP SCHEMA public CASCADE; CREATE SCHEMA public')

    def start_exporter(self, *words, token=''):
        self.export('--members', ','.join(self.addresses), '--postgres', self.target, 'users', 'words', *words,
                    token=token)

    def select(self, query):
        with contextlib.suppress(psycopg.errors.UndefinedTable):
            return self.db.execute(query).fetchall()

    def types(self, table):
        return [row['data_type'] for row in self.select(
            f"SELECT data_type FROM information_schema.columns WHERE table_name = '{table}' ORDER BY ordinal_position")]

    def catch_up(self):
        # The first mark may arrive with copied rows, ahead of the events.
        for _ in range(2):
            mark = str(next(self.requests))
            self.command('define', 'mark', mark)
            self.exports_until('the mark arrives', lambda: self.select(f"SELECT 1 FROM words WHERE value = '{mark}'"))

    def compare(self):
        self.catch_up()
        rows = [json.loads(line) for line in self.ask(self.members[0], 'export', 'users').splitlines()]
        copy = self.select('SELECT * FROM users ORDER BY key')
        self.assertEqual(len(copy), len(rows))
        for copied, row in zip(copy, rows):
            self.assertEqual(copied, {'key': row['key'], **row['value']})

    def change(self, writer, number):
        """Each key changes only once, so no later write makes up for a lost one."""
        key = 2 * number + writer
        self.command('save', -1 - key, [f'new{key}', 'Oslo', ['a', 'b']])
        self.command(*(('erase', key) if writer else ('save', key, ['changed', 'Rome', []])))

    def wait_for_lock(self, table):
        self.exports_until('the exporter waits', lambda: self.select(
            f"SELECT pid FROM pg_locks WHERE NOT granted AND relation = '{table}'::regclass"))

    def kill_exporter_at(self, table, turn):
        """Kills it within a transaction, while it waits to write to this table."""
        with self.db.transaction():
            self.db.execute(f'LOCK {table} IN SHARE MODE')
            self.command('save', 10**6 + turn, ['in flight', table, []])
            self.wait_for_lock(table)
            self.kill_exporter()

    def test_the_copy_equals_the_table_after_kills_of_leaders_and_the_exporter(self):
        self.form(3)
        self.command('fill', 2500)
        with self.writers(self.change) as counts:
            self.start_exporter()
            for turn, table in enumerate(['users', 'flotilla_export', 'users']):
                with self.leader_killed():
                    self.catch_up()
                    self.kill_exporter_at(table, turn)
                    self.start_exporter()
        self.assertGreater(min(counts), 0)
        self.compare()

    def upgrade(self):
        self.form(1)
        self.command('fill', 2500)
        self.start_exporter()
        self.catch_up()
        self.db.execute('CREATE VIEW cities AS SELECT city FROM users')
        self.restart(self.members[0], application('layout'))

    def compare_new_layout(self):
        self.compare()
        self.change(0, 1)
        self.compare()
        self.assertEqual(self.types('users'), ['integer', 'text', 'text', 'json', 'integer'])
        self.assertTrue(self.select('SELECT * FROM cities'))

    def test_it_follows_a_layout(self):
        self.upgrade()
        self.begin_slow_step(self.members[0])
        self.change(1, 450)
        self.catch_up()
        self.ask(self.members[0], 'migrate', '--rows-per-second', 4000)
        self.compare_new_layout()

    def test_it_follows_a_layout_that_it_has_missed(self):
        self.upgrade()
        self.kill_exporter()
        self.change(1, 0)
        self.migrate()
        self.start_exporter()
        self.compare_new_layout()

    def test_it_follows_a_layout_that_comes_while_it_copies(self):
        self.upgrade()
        self.kill_exporter()
        with self.db.transaction():
            self.db.execute('LOCK users IN SHARE MODE')
            self.start_exporter('--anew')
            self.wait_for_lock('users')
            self.migrate()
        self.compare_new_layout()

    def test_no_value_is_lost(self):
        self.form(1, 'payments')
        nested = {'labels': {'-1': 'a\0b'}, 'flags': [[encoded(b'\xff'), True]],
                  'origin': [1, {'floor': 1, 'room': 'ö'}], 'part': {'name': '', 'parts': [{'name': "'", 'parts': []}]}}
        thing = {'weight': 0.1, 'price': 5e-324, 'serial': 2**64 - 1, **nested, 'note': None}
        lookalike = json.dumps(encoded(b'\xff'))
        texts = [('', ''), ("ü'%s\\", "ü'%s\\"), ('a\0', json.dumps(encoded(b'a\0'))), (encoded(b'\xff'), lookalike),
                 (lookalike, json.dumps(encoded(lookalike.encode())))]
        expected = []
        for floor in 0, 255:  # first as existing rows, and then as events
            for text, cell in texts:
                self.command('store', [floor, text], {**thing, 'note': text})
                self.command('define', text, text)
                expected.append({'key_floor': floor, 'key_room': cell, **thing, 'note': cell})
            for room, price, cell in ('inf', '-Infinity', -math.inf), ('max', 1.7e308, 1.7e308):
                self.command('store', [floor, room], {**thing, 'price': price})
                expected.append({'key_floor': floor, 'key_room': room, **thing, 'price': cell})
            if floor == 0:
                self.start_exporter('things', 'payments')
            self.catch_up()
            self.assertCountEqual(self.select('SELECT * FROM things'), expected)
            self.assertCountEqual(self.select("SELECT * FROM words WHERE key != 'mark'"),
                                  [{'key': cell, 'value': cell} for _, cell in texts])
        self.assertEqual(self.types('things'),
                         ['smallint', 'text', 'real', 'double precision', 'numeric', *['json'] * 4, 'text'])
        self.assertEqual(self.types('payments')[4:], ['boolean', 'text', 'text', 'text', 'text'])

    def test_values_that_arrive_as_strings_get_fitting_columns(self):
        self.form(1, 'values')
        expected = []
        for totals in ('12.50', '-9999999999999999.99'), ('0.01', None):  # first as existing rows, and then as events
            for total in totals:
                same = {'state': 'paid', 'due': '2026-12-31', 'at': '2026-12-31T17:30:00Z', 'delay': 'PT1M30S'}
                self.command('bill', {'total': total, 'count': str(-2**63), **same})
                expected.append({'total': total and decimal.Decimal(total), 'count': -2**63, **same})
            if len(expected) == 2:
                self.start_exporter('bills', 'samples', 'rates')
            self.catch_up()
            rows = self.select('SELECT total, count, state, due, at, delay FROM bills ORDER BY key')
            self.assertEqual(rows, expected)
        self.assertEqual((self.types('samples')[0], self.types('rates')), ('uuid', ['text', 'numeric']))

    def test_a_uuid_and_a_decimal_can_be_a_key(self):
        program, ref = runpy.run_path(sys.argv[3]), uuid.UUID(int=2**127)
        meanings = {'key': 'struct(a:array16{uuid}(u8),b:i64{scale=2})', 'row': 'optional(array16{uuid}(u8))'}
        types = program['types_of']({'layout': None, 'previous_row': None, 'meanings': meanings})
        table = program['Table'](self.db, 'boxes', types)
        table.make_empty(None)
        for operation, price in ('put', '1.00'), ('put', '2.00'), ('remove', '1.00'):
            table.apply(operation, {'key': {'a': str(ref), 'b': price}, 'value': str(ref)})
        self.assertEqual(self.select('SELECT * FROM boxes'), [{'key_a': ref, 'key_b': 2, 'value': ref}])

    def test_stored_numbers_and_old_names_of_enumerators_are_replaced(self):
        program = runpy.run_path(sys.argv[3])

        def types(row):
            return program['types_of']({'layout': None, 'previous_row': None, 'meanings': {'key': 'i32', 'row': row}})
        old = program['Table'](self.db, 'boxes', {'key': 'i32', 'row': 'struct(state:u8,due:date(i32))'})
        old.make_empty(None)
        new = program['Table'](self.db, 'boxes', types('struct(state:u8{0=open},due:date(i32))'))
        new.make_empty(old)
        new.apply('put', {'key': 1, 'value': {'state': 'open', 'due': '2026-12-31'}})
        self.assertEqual(self.select('SELECT * FROM boxes'), [{'key': 1, 'state': 'open', 'due': '2026-12-31'}])
        self.assertNotEqual(types('u8{0=open}'), types('u8{0=due}'))

    def test_a_wrong_name_and_a_dropped_table_leave_nothing_in_the_way(self):
        self.form(1)
        self.command('fill', 10)
        self.start_exporter('usres')
        self.fails_with('lacks the table usres')
        self.start_exporter()
        self.compare()
        self.kill_exporter()
        self.db.execute('DROP TABLE users')
        self.start_exporter('--anew')
        self.compare()

    def test_a_field_may_have_the_name_of_another_column(self):
        types = {'key': 'i32', 'row': 'struct(key:i32,key_:i32,xmin:i32)'}
        table = runpy.run_path(sys.argv[3])['Table'](self.db, 'boxes', types)
        table.make_empty(None)
        table.apply('put', {'key': 1, 'value': {'key': 2, 'key_': 3, 'xmin': 4}})
        self.assertEqual(self.select('SELECT * FROM boxes'), [{'key': 1, 'key_': 2, 'key__': 3, 'xmin_': 4}])

    def test_tables_and_fields_may_have_any_name(self):
        names = ['x' * 63, 'x' * 63 + 'a', 'x' * 63 + 'b', 'ö' * 40, 'ö' * 41, 'pg_user', 'flotilla_export', 'excluded',
                 'a', 'A', 'a_pkey', '_a', 'select', '"%s, (:.)']
        fields = {name: number for number, name in enumerate([*names, 'a\0'])}
        types = {'key': 'i32', 'row': f'named({",".join(urllib.parse.quote(name) + ":i32" for name in fields)})'}
        self.db.execute('CREATE TABLE flotilla_export ()')
        make = runpy.run_path(sys.argv[3])['Table']
        for key, name in enumerate(names):
            table = make(self.db, name, types)
            table.make_empty(None)
            table.apply('put', {'key': key, 'value': fields})
            row, = self.select(f'SELECT * FROM {table.name % ()}')
            self.assertEqual(list(row.values()), [key, *fields.values()])

    def test_a_copy_of_an_earlier_release_keeps_its_cut_names(self):
        name = 'x' * 70
        types = {'key': 'i32', 'row': f'struct({name}:i32)', 'previous_row': None}
        self.db.execute(f'CREATE TABLE {name} (key integer PRIMARY KEY, {name} integer)')
        event = {'table': name, 'index': 2, 'operation': 'put', 'key': 1, 'value': {name: 7}}
        runpy.run_path(sys.argv[3])['apply_page'](None, self.db, name, types, [event], {'types': types, 'index': 1})
        self.assertEqual(self.select(f'SELECT * FROM {name}'), [{'key': 1, name[:63]: 7}])

    def test_it_stops_with_advice_and_can_begin_anew(self):
        self.form(1)
        member, = self.members
        self.command('fill', 10)
        self.start_exporter()
        self.catch_up()
        self.kill_exporter()
        self.export('--members', member.address, '--postgres', self.target, 'users', token='')
        self.fails_with('follows other tables')
        self.start_exporter(token='flt_unknown_' + '0' * 64)
        self.fails_with('401')
        rights = ['--write', 'consumer:postgres', '--read', 'users', '--read', 'words']
        self.start_exporter(token=self.program.run('token', 'create', 'copy', '-c', member.address, *rights).strip())
        self.compare()
        self.kill_exporter()

        self.change(1, 0)
        member.close()
        shutil.rmtree(self.files / 'journal0')
        for unread in member.directory.glob('journal_spool/*.kept'):
            unread.unlink()
        member.start(member.program)
        member.wait()
        self.start_exporter()
        # The archive may only be unmounted, so the exporter waits until someone gives it up.
        os.makedirs(wait_until('it shows the remedy', lambda: re.search('`mkdir -p (.*?)`', self.said()))[1])
        self.fails_with('(?s)got 410.*--anew')
        self.start_exporter('--anew')
        self.compare()

        self.ask(member, 'backup', self.files / 'backup')
        self.change(1, 1)
        self.catch_up()
        member.close()
        shutil.rmtree(member.directory)
        self.program.run('restore', self.files / 'backup', member.directory)
        member.start(member.program)
        member.wait()
        self.fails_with('(?s)got 409.*--anew')
        self.start_exporter('--anew')
        self.compare()


if __name__ == '__main__':
    if not (INITDB and psycopg):
        print('Skipped: this needs the packages postgresql and python3-psycopg.')
        sys.exit(77)
    for name in [name for name in os.environ if name.startswith('PG')]:
        del os.environ[name]  # PGHOSTADDR, for one, would lead to another server.
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
