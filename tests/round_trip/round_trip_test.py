#!/usr/bin/env python3
"""Writes random values of random types through each interface, and reads them through each other one.

usage: round_trip_test.py PROGRAM -
"""
import base64
import csv
import io
import json
import os
import random
import subprocess
import sys
import urllib.request
from pathlib import Path

from remote_case import RemoteCase, main, program
from values import ENUM, KEYS, Value, declaration, random_type, random_value, scalar, sequence

EVERYTHING = {  # as in program.cpp
    'flag': 'bool', 'tiny': 'i8', 'big': 'i64', 'huge': 'u64', 'light': 'f32', 'heavy': 'f64', 'name': 'text',
    'image': 'blob', 'ref': 'uuid', 'price': 'decimal(2)', 'due': 'date', 'seen': 'time', 'delay': 'duration',
    'state': ENUM, 'maybe': ('optional', 'i64'), 'parts': ('list', 'blob'), 'counts': ('map', 'text', 'u64')}
ROWS_OF_EACH_WRITER = 3


def exactly(value):
    """Tells 1 from 1.0 and from True, and 0.0 from -0.0. NaN equals itself."""
    if isinstance(value, dict):
        return sorted((repr(name), exactly(one)) for name, one in value.items())
    return [exactly(one) for one in value] if isinstance(value, (list, tuple)) else repr(value)


def as_json(value):
    """JSON has one kind of number, but it has a negative zero."""
    return exactly(json.loads(json.dumps(value), parse_int=float))


def as_script(value):
    type_, content = value
    if type_ in ('array', 'object'):
        content = ([as_script(one) for one in content] if type_ == 'array'
                   else {name: as_script(one) for name, one in content.items()})
    return [type_, repr(float(content)) if type_ == 'number' else content]


def cell_of(value, type_):
    """The text of a value in a CSV file."""
    is_text = type_ in ('text', ('optional', 'text'))
    if is_text and value.json is not None and (not value.json.strip() or value.json[0] == '{' or '\0' in value.json):
        return json.dumps({'base64': base64.b64encode(value.json.encode()).decode()}, separators=(',', ':'))
    if value.json is None or isinstance(value.json, str):
        return value.json or ''
    return json.dumps(value.json, separators=(',', ':'))


class RoundTrip(RemoteCase):
    def setUp(self):
        super().setUp()
        self.dice = random.Random(int(os.environ.get('SEED', '1')))
        self.tables = {'everything': ('i64', EVERYTHING)}
        for number, key in enumerate(KEYS):
            self.tables[f't{number}'] = key, {f'f{at}': random_type(self.dice) for at in range(6)}
        file = self.files / 'tables.json'
        file.write_text(json.dumps({
            name: {'key': f'tuple(u16, {key})', 'row': {field: declaration(type_) for field, type_ in fields.items()}}
            for name, (key, fields) in self.tables.items() if name != 'everything'}))
        self.member = self.serve(program.Program(sys.argv[1]), '--tables', file, '--journal', self.files / 'archive')
        self.python = self.client(self.member)
        self.node = self.enterContext(subprocess.Popen(
            ['node', Path(__file__).with_name('script.mjs'), self.member.address],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def cli(self, verb, *words, given=None):
        done = subprocess.run([sys.argv[1], verb, '-c', self.member.address, *words], input=given, capture_output=True,
                              check=False)
        self.assertEqual(done.returncode, 0, f'{verb} {words} {given}: {done.stderr.decode()}')
        return done.stdout.decode()

    def http(self, path, body=None):
        request = urllib.request.Request(f'http://{self.member.address}{path}', body and json.dumps(body).encode())
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            return json.load(answer)

    def script(self, **request):
        print(json.dumps(request), file=self.node.stdin, flush=True)
        return json.loads(self.node.stdout.readline())

    def write_csv(self, table, key, row, parts):
        text = io.StringIO()
        fields = self.tables[table][1]
        cells = [json.dumps(key.json), *(cell_of(parts[name], type_) for name, type_ in fields.items())]
        csv.writer(text).writerow(['key', *fields])
        csv.writer(text, quoting=csv.QUOTE_ALL).writerow(cells)
        self.cli('import', '--format', 'exact-csv', '--decimal', '.', table, '-', given=text.getvalue().encode())

    def writers(self, table):
        yield lambda key, row, _: self.python.transact(lambda txn: txn.put(table, key.written, row.written))
        yield lambda key, row, _: self.script(table=table, key=key.script, row=row.script)
        yield lambda key, row, _: self.http('/batch/commit',
                                            {'writes': [{'table': table, 'key': key.json, 'value': row.json}]})
        yield lambda key, row, _: self.cli('put', table, json.dumps(key.json), json.dumps(row.json))
        yield lambda key, row, _: self.cli('import', table, '-',
                                           given=json.dumps({'key': key.json, 'value': row.json}).encode() + b'\n')
        yield lambda key, row, parts: self.write_csv(table, key, row, parts)
        if table == 'everything':
            yield lambda key, row, _: self.python.call('store', key.written, row.written)

    def fill(self, table):
        key_type, fields = self.tables[table]
        rows = []
        for write in self.writers(table):
            for _ in range(ROWS_OF_EACH_WRITER):
                number = Value(len(rows), len(rows), len(rows), ['number', str(len(rows))])
                key = sequence([number, scalar(key_type, self.dice)])
                parts = {name: random_value(type_, self.dice) for name, type_ in fields.items()}
                forms = [{name: part[at] for name, part in parts.items()} for at in range(len(Value._fields))]
                row = Value(*forms[:-1], ['object', forms[-1]])
                write(key, row, parts)
                rows.append((key, row))
        return rows

    def compare(self, reader, found, expected, normalize):
        self.assertEqual(len(found), len(expected), reader)
        for one, other in zip(found, expected, strict=True):
            self.assertEqual(normalize(one), normalize(other), reader)

    def check_readers(self, table, rows, events):
        def pairs(objects):
            return [[one['key'], one['value']] for one in objects]

        def lines(text):
            return pairs(map(json.loads, text.splitlines()))

        read = [[key.read, row.read] for key, row in rows]
        self.compare('Python', self.python.transact(lambda txn: txn.rows(table)), read, exactly)
        self.compare('Python, rows()', list(self.python.rows(table)), read, exactly)
        self.compare('Python, get()', [[key.read, self.python.get(table, key.written)] for key, _ in rows], read,
                     exactly)
        self.compare('TypeScript', self.script(table=table), [[key.script, row.script] for key, row in rows],
                     lambda pair: list(map(as_script, pair)))
        shown = [[key.json, row.json] for key, row in rows]
        self.compare('HTTP', pairs(self.http(f'/tables/{table}?typed')['rows']), shown, as_json)
        self.compare('ls', lines(self.cli('ls', '--json', table)), shown, as_json)
        self.compare('JSON lines', lines(self.cli('export', table)), shown, as_json)
        self.compare('consumer', pairs(one for one in events if one.get('table') == table), shown, as_json)
        if table == 'everything':
            self.compare('C++', [[key.read, self.python.query('load', key.written)] for key, _ in rows], read, exactly)
        self.check_sql(table, rows)
        for form in ('csv', 'plain-csv', 'jsonl'):
            exported = self.cli('export', '--format', form, table)
            self.python.transact(lambda txn: [txn.remove(table, key.written) for key, _ in rows])
            self.cli('import', table, '-', given=exported.encode())
            self.compare(form, list(self.python.rows(table)), read, exactly)

    def check_sql(self, table, rows):
        """SQL has forms of its own for the other types (docs/sql.md#columns)."""
        same = ['text', 'blob', 'uuid', 'date', ENUM, 'i8', 'i16', 'i32', 'i64', 'u8', 'u16', 'u32', 'u64',
                'decimal(2)', 'decimal(9)']
        for name, type_ in self.tables[table][1].items():
            if type_ in same:
                found = self.python.sql(f'SELECT {name} FROM {table}')
                self.compare(f'SQL, {type_}', found, [[row.read[name]] for _, row in rows], exactly)

    def test_each_value_returns_equal_and_with_its_type(self):
        self.cli('consumer', 'create', 'all')
        rows = {table: self.fill(table) for table in self.tables}
        events = []

        def has_all_events():
            events.extend(self.http('/consumers/all/events?limit=1000')['events'][len(events):])
            return len(events) >= sum(map(len, rows.values()))
        program.wait_until('the consumer has all events', has_all_events)
        for table, its_rows in rows.items():
            with self.subTest(table=table, types=self.tables[table]):
                self.check_readers(table, its_rows, events)


if __name__ == '__main__':
    main()
