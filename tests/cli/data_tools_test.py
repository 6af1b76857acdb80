#!/usr/bin/python3
"""Generated rows of every type go through PostgreSQL, sqlite3, pandas and jq, and back. SEED chooses the rows."""
import datetime
import decimal
import glob
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import uuid

import pandas

from program_case import wait_until
from rows_case import RowsCase

COUNT = 200
PIECES = ['', 'a', 'Zoë', '東京😀', ' ', '"', "'", ',', ';', '|', '\t', '\n', '\r\n', '\\', '\\N', '\\n', 'NULL', 'NA',
          '007', '=1', '{', '}', '(', '\x1b', '\U000e0001']
STATES = ['open', 'paid', 'shipped']
NESTED = ['tags', 'states', 'image', 'visits', 'votes', 'origin', 'line']
COLUMNS = ','.join(['key,name,note,flag,tiny,big,huge,weight,level,price,state,due,seen,delay', *NESTED])
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def sample(draw):
    """Has the stored numbers of dates and times, so that the other programs check our texts for them."""
    def text():
        return ''.join(draw.choices(PIECES, k=draw.randrange(4)))

    def some(make):
        return [make() for _ in range(draw.randrange(4))]

    def maybe(value):
        return draw.choice([value, value, None])

    def money():
        return str(decimal.Decimal(draw.randrange(-10**13, 10**13) >> draw.randrange(44)).scaleb(-2))

    def micros():
        return draw.randrange(-2 * 10**15, 4 * 10**15) >> draw.choice([0, 0, 15, 28])

    key = str(uuid.UUID(int=draw.getrandbits(128)))
    due = int(f'{EPOCH + datetime.timedelta(microseconds=micros()):%Y%m%d}')
    return key, {
        'name': text(), 'note': maybe(text()), 'flag': draw.random() < 0.5, 'tiny': draw.randrange(-128, 128),
        'big': maybe(draw.randrange(-2**63, 2**63) >> draw.randrange(64)), 'huge': draw.getrandbits(64),
        'weight': draw.randrange(-10**5, 10**5) / 1000,
        'level': draw.choice([draw.random(), draw.random() * 1e300, 1e-7, 5.0, 'NaN', '-Infinity']),
        'price': money(), 'state': draw.randrange(3), 'due': due, 'seen': maybe(micros()), 'delay': micros(),
        'tags': some(lambda: maybe(text())), 'states': some(lambda: draw.randrange(3)),
        'image': some(lambda: draw.randrange(256)), 'visits': dict(some(lambda: (text(), micros()))),
        'votes': some(lambda: [draw.randrange(2), True]), 'origin': draw.choice([[0, key], [1, [-1, text()]]]),
        'line': [money(), due, some(lambda: [money(), due, []])]}


def run(*words, given=b''):
    return subprocess.run(words, input=given, stdout=subprocess.PIPE, check=True).stdout


class DataTools(RowsCase):
    def setUp(self):
        super().setUp()
        self.start(version='values')
        draw = random.Random(os.environ.get('SEED', '1'))
        self.made = dict(sorted(sample(draw) for _ in range(COUNT)))
        lines = '\n'.join(json.dumps({'key': key, 'value': row}) for key, row in self.made.items())
        self.load('samples', lines, '--stored-numbers')
        self.stored = self.rows('samples')

    def export(self, *options):
        self.output('export', 'samples', self.files / 'samples.csv', '--format', 'plain-csv', *options)
        return self.files / 'samples.csv'

    def understands(self, **columns):
        for name, values in columns.items():
            self.assertEqual(list(values), [row[name] for row in self.made.values()], name)

    def comes_back(self, file, *options, change=dict):
        self.assertIn(f'Stored {COUNT} rows', self.load('samples', file, '--replace', *options))
        for key, row in self.rows('samples').items():
            self.assertEqual(row, change(self.stored[key]))

    def needs(self, file, remedy, *options, **how):
        self.assertIn(remedy.split()[0], self.refused('samples', file, '--dry-run', *options))
        self.comes_back(file, *options, *remedy.split(), **how)

    def start_postgres(self):
        programs = max(glob.glob('/usr/lib/postgresql/*/bin/'), default='')
        home = self.enterContext(tempfile.TemporaryDirectory())
        how = {'cwd': home, 'stdout': subprocess.DEVNULL}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(home, 'nobody')
            how['user'] = 'nobody'
        subprocess.run([programs + 'initdb', *'-Utest -Atrust -EUTF8 --no-locale -N data'.split()], check=True, **how)
        words = ['-D', 'data', '-k', home, '-h', '', '-F', '-c', 'log_min_messages=panic', '-c', 'timezone=CET']
        server = self.enterContext(subprocess.Popen([programs + 'postgres', *words], **how))
        self.addCleanup(server.send_signal, signal.SIGQUIT)
        target = f'host={home} user=test dbname=postgres client_encoding=UTF8'
        wait_until('PostgreSQL serves', lambda: subprocess.call([programs + 'pg_isready', '-q', '-d', target]) == 0)
        return lambda statement: run(programs + 'psql', '-XqAt', '-d', target, '-c', statement)

    def test_postgresql(self):
        psql = self.start_postgres()
        psql(f'''CREATE TYPE state AS ENUM {tuple(STATES)};
            CREATE TYPE line_row AS (price numeric, due date, parts json);
            CREATE TABLE t (key uuid, name text NOT NULL, note text, flag bool, tiny int2, big int8, huge numeric(20),
              weight real, level float8, price numeric(18, 2), state state, due date, seen timestamptz, delay interval,
              {" jsonb, ".join(NESTED)} jsonb);
            CREATE VIEW native AS SELECT {COLUMNS.split(",delay")[0]}, justify_hours(delay) AS delay,
              ARRAY(SELECT jsonb_array_elements_text(tags)) AS tags,
              ARRAY(SELECT jsonb_array_elements_text(states)::state) AS states,
              (SELECT coalesce(string_agg(set_byte('x', 0, b::int), ''), '') FROM jsonb_array_elements(image) b) image,
              visits, votes, origin, jsonb_populate_record(NULL::line_row, line) AS line FROM t''')
        psql(f"\\copy t FROM '{self.export()}' CSV HEADER")
        seen = json.loads(psql('''SELECT json_agg(r) FROM (SELECT name, note, flag, big, huge, price::text, tags,
            to_char(due, 'YYYYMMDD')::int AS due, (extract(epoch FROM seen) * 1e6)::int8 AS seen,
            (extract(epoch FROM delay) * 1e6)::int8 AS delay FROM native ORDER BY key) r'''))
        self.understands(**{name: [row[name] for row in seen] for name in seen[0]})
        self.needs(psql('COPY (TABLE native) TO STDOUT'), '--format postgres', '--columns', COLUMNS)
        self.needs(psql('COPY (TABLE native) TO STDOUT CSV'), '--format plain-csv', '--columns', COLUMNS)
        self.comes_back(psql('SET intervalstyle = iso_8601; COPY t TO STDOUT CSV HEADER'), '--format', 'plain-csv')
        self.comes_back(psql('SELECT row_to_json(native) FROM native'))

    def test_sqlite(self):
        def sqlite(*words):
            return run('sqlite3', self.files / 'db', *words)

        types = {'flag': 'integer', 'tiny': 'integer', 'big': 'integer', 'weight': 'real', 'price': 'numeric'}
        columns = ', '.join(f'{name} {types.get(name, "text")}' for name in COLUMNS.split(','))
        sqlite(f'CREATE TABLE t ({columns})', f'.import --csv --skip 1 {self.export("--null", "<null>")} t',
               *(f"UPDATE t SET {name} = nullif({name}, '<null>')" for name in ('note', 'big', 'seen')))
        seen = json.loads(sqlite('-json', """SELECT name, note, flag, big, printf('%.2f', price) AS price,
                                             0 + strftime('%Y%m%d', due) AS due FROM t ORDER BY key"""))
        self.understands(**{name: [row[name] for row in seen] for name in seen[0]})
        self.needs(sqlite('-csv', 'SELECT * FROM t'), '--format plain-csv', '--columns', COLUMNS)
        self.comes_back(sqlite('-json', 'SELECT * FROM t'))
        self.assertIn('-csv', self.refused('samples', sqlite('-header', 'SELECT * FROM t'), '--quotes', 'no',
                                           '--decimal', '.', '--dry-run'))

    def test_pandas(self):
        frame = pandas.read_csv(self.export('--null', '<null>'), keep_default_na=False, na_values=['<null>'], dtype={
            'name': str, 'note': str, 'flag': bool, 'big': str}, parse_dates=['due', 'seen'], converters={
            'level': float, 'delay': pandas.Timedelta, **dict.fromkeys(NESTED, json.loads)})
        frame['big'] = pandas.array([None if pandas.isna(one) else int(one) for one in frame.big], dtype='Int64')
        self.understands(name=frame.name, flag=frame.flag, huge=frame.huge, tags=frame.tags,
                         note=(None if pandas.isna(one) else one for one in frame.note),
                         seen=(None if pandas.isna(one) else one.value // 1000 for one in frame.seen),
                         delay=(one.value // 1000 for one in frame.delay))
        self.assertIn('na_rep', self.refused('samples', frame.to_csv(index=False), '--dry-run'))
        self.needs(frame.to_csv(na_rep='NaN'), '--ignore-column 1', '--null', 'NaN')
        frame['level'] = frame.level.map(repr)  # to_json() would round it, and lose the infinities
        frame['price'] = frame.price.map(repr)
        self.assertIn('orient="records"', self.refused('samples', frame.to_json()))
        self.needs(frame.to_json(orient='records', date_unit='us'), '--time-unit us')
        self.comes_back(frame.to_json(orient='records', lines=True, date_format='iso', date_unit='us'))

    def test_jq(self):
        lines = self.output('export', 'samples')
        self.comes_back(run('jq', '.', given=lines))
        cells = '[.key, (.value[] | (iterables | tojson), scalars)] | '
        self.needs(run('jq', '-r', cells + '@csv', given=lines), '--format plain-csv', '--columns', COLUMNS)
        tabs, columns = run('jq', '-r', cells + '@tsv', given=lines), ('--columns', COLUMNS)
        self.assertIn('--escapes', self.refused('samples', tabs, '--dry-run', *columns))
        self.needs(tabs, '--format plain-csv', *columns, '--escapes', 'yes',
                   change=lambda row: {**row, 'note': row['note'] or None})  # @tsv writes null as an empty text


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
