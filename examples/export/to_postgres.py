#!/usr/bin/python3
"""Keeps a copy of declared tables in PostgreSQL. FLOTILLA_TOKEN may hold a token. README.md describes it."""
import argparse
import base64
import contextlib
import hashlib
import http.client
import json
import logging
import os
import re
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, Callable, NamedTuple

import psycopg

Connection = psycopg.Connection[Any]
KEY_TYPES = {'bool': 'boolean', 'i8': 'smallint', 'u8': 'smallint', 'i16': 'smallint', 'u16': 'integer',
             'i32': 'integer', 'u32': 'bigint', 'i64': 'bigint', 'u64': 'numeric(20)', 'text': 'text', 'bytes': 'text',
             'decimal': 'numeric', 'uuid': 'uuid'}
ROW_TYPES = {**KEY_TYPES, 'f32': 'real', 'f64': 'double precision'}
TIME = r'(?:date|time|duration)[\d/]*\((\w+)\)'
SYSTEM_COLUMNS = {'tableoid', 'xmin', 'cmin', 'xmax', 'cmax', 'ctid'}
NAME_BYTES = 63
ADVICE = {400: 'To replace the consumer, run once with --anew.',
          409: 'The cluster was restored or replaced, so the copy may have rows that it lacks. Run once with --anew.',
          410: 'The journals lack events that the copy needs. Put their files back, or run once with --anew.'}


def cause_of(error: Exception) -> str:
    if isinstance(error, urllib.error.HTTPError):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return f'{error.code} {error.read().decode(errors="replace").strip()}'
    return str(error)


class Cluster:
    def __init__(self, members: list[str]) -> None:
        self.urls = [member if '://' in member else f'http://{member}' for member in members]
        token = os.environ.get('FLOTILLA_TOKEN')
        self.headers = {'Authorization': f'Bearer {token}'} if token else {}

    def ask(self, method: str, path: str, body: Any = None, **query: Any) -> Any:
        """Tries the members in turn until one answers. All requests of this program are safe to repeat."""
        given = {name: value for name, value in query.items() if value is not None}
        target = f'{path}?{urllib.parse.urlencode(given, quote_via=urllib.parse.quote)}'
        data = json.dumps(body).encode() if body else None
        while True:
            request = urllib.request.Request(self.urls[0] + target, data, self.headers, method=method)
            try:
                with urllib.request.urlopen(request, timeout=30) as response:
                    return json.loads(response.read() or 'null')
            except (OSError, http.client.HTTPException) as error:
                if isinstance(error, urllib.error.HTTPError) and error.code not in (503, 504, 507):
                    if (method, error.code) == ('DELETE', 404):
                        return None
                    sys.exit(f'{method} {path} got {error.code}: {error.read().decode()}{ADVICE.get(error.code, "")}')
                print(f'{self.urls[0]}: {cause_of(error)}. Trying the next member.', file=sys.stderr)
            self.urls.append(self.urls.pop(0))
            time.sleep(0.2)

    def schema(self, names: list[str]) -> dict[str, Any]:
        tables = {str(table['name']): table for table in self.ask('GET', '/schema')['tables']}
        if missing := [name for name in names if name not in tables]:
            sys.exit(f'/schema lacks the table {missing[0]}. Check its name and the token, and run `flotilla migrate`.')
        return {name: types_of(tables[name]) for name in names}


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def types_of(table: Any) -> dict[str, Any]:
    """Names the types by what arrives in JSON. If the result changes, the table is copied again."""
    types = {part: table[part] for part in ('layout', 'previous_row')}
    for part in 'key', 'row':
        kind = table.get('meanings', table)[part].replace('array16{uuid}(u8)', 'uuid')
        kind = re.sub(r'i64\{scale=\d+\}', 'decimal', kind)
        kind = re.sub(TIME, 'text', kind)
        # The copy has the names of enumerators, so it must notice when one is renamed.
        kind = re.sub(r'[iu]\d+\{(-?\d+=[^}]*)\}', lambda names: 'enum' + digest(names[1]), kind)
        types[part] = re.sub(r'\{[^}]*\}', '', kind)
    return types


def quoted(name: str) -> str:
    """Returns an identifier for a statement with parameters, in which psycopg also interprets %."""
    return '"' + name.replace('"', '""').replace('%', '%%') + '"'


def cut(name: str, size: int = NAME_BYTES) -> str:
    """Leaves out what PostgreSQL cannot have in a name."""
    return name.encode().replace(b'\0', b'')[:size].decode(errors='ignore')


def hashed(name: str) -> str:
    suffix = '_' + digest(name)
    return cut(name, NAME_BYTES - len(suffix)) + suffix


def fitted(name: str) -> str:
    return name if cut(name) == name else hashed(name)


def fields_of(kind: str) -> list[tuple[str, str]]:
    """Splits `struct(a:i32,b:map(i32,text))` into names and types. Any other type is one field without a name."""
    if not (match := re.fullmatch(r'(?:struct|named)\((.+)\)', kind)):
        return [('', kind)]
    parts: list[str] = []
    for piece in match[1].split(','):
        is_nested = parts and parts[-1].count('(') > parts[-1].count(')')
        parts.append(f'{parts.pop()},{piece}' if is_nested else piece)
    return [(urllib.parse.unquote(name), inner) for name, inner in (part.split(':', 1) for part in parts)]


class Column(NamedTuple):
    field: str
    name: str
    type: str
    is_json: bool

    def cell(self, value: Any) -> Any:
        if self.is_json:
            return None if value is None and self.type == 'json' else json.dumps(value, ensure_ascii=False)
        # PostgreSQL takes no NUL in a text. Texts that look encoded are encoded too, so that no two become equal.
        if isinstance(value, str) and ('\0' in value or value.startswith('{"base64":')):
            value = {'base64': base64.b64encode(value.encode()).decode()}
        return json.dumps(value) if isinstance(value, dict) else value


def columns_of(kind: str, is_key: bool, taken: set[str], fit: Callable[[str], str]) -> list[Column]:
    columns = []
    for field, inner in fields_of(kind):
        inner = re.sub(TIME, r'\1', inner)  # a copy that release 1.x has made has numbers for these
        inner = re.sub(r'\benum\w{12}\b', 'text', inner)
        if is_key:  # A primary key can be neither NULL nor json.
            name, plain, other = f'key_{field}' if field else 'key', KEY_TYPES.get(inner), 'text'
        else:  # Unlike jsonb, json keeps NUL.
            name, plain, other = field or 'value', ROW_TYPES.get(re.sub(r'^optional\((\w+)\)$', r'\1', inner)), 'json'
        while fit(name) in taken:
            name += '_'
        name = fit(name)
        taken.add(name)
        columns.append(Column(field, quoted(name), plain or other, not plain))
    return columns


class Table:
    def __init__(self, db: Connection, name: str, types: Any, is_hashed: bool = True) -> None:
        """A copy that release 1.1 has begun keeps its names, which PostgreSQL has cut off."""
        fit: Callable[[str], str] = fitted if is_hashed else lambda whole: whole
        # PostgreSQL looks among its own tables first, and the index of a primary key takes a name too.
        is_reserved = is_hashed and re.search(r'^pg_|^flotilla_export$|_pkey\d*$', name)
        self.db, self.name = db, quoted(hashed(name) if is_reserved else fit(name))
        taken = set(SYSTEM_COLUMNS)
        self.keys = columns_of(types['key'], True, taken, fit)
        self.values = columns_of(types['row'], False, taken, fit)
        self.columns = self.keys + self.values
        self.key = ','.join(column.name for column in self.keys)
        names, places = ','.join(column.name for column in self.columns), ','.join(['%s'] * len(self.columns))
        updates = ','.join(f'{column.name} = excluded.{column.name}' for column in self.values)
        self.put = (f'INSERT INTO {self.name} AS target({names}) VALUES({places}) '
                    f'ON CONFLICT({self.key}) DO UPDATE SET {updates}')
        self.remove = f'DELETE FROM {self.name} WHERE ({self.key}) = ({",".join(["%s"] * len(self.keys))})'

    def make_empty(self, old: 'Table | None') -> None:
        """Columns that stay the same keep their indexes and views."""
        if self.db.execute('SELECT to_regclass(%s)', [self.name % ()]).fetchone() == (None,):
            old = None
        self.db.execute(f'DELETE FROM {self.name}' if old else f'CREATE TABLE {self.name} ()', ())
        had = old.columns if old else []
        changes = [f'DROP {column.name}' for column in had if column not in self.columns]
        changes += [f'ADD {column.name} {column.type}' for column in self.columns if column not in had]
        if not old or set(old.keys) != set(self.keys):
            changes.append(f'ADD PRIMARY KEY ({self.key})')
        if changes:
            self.db.execute(f'ALTER TABLE {self.name} {",".join(changes)}', ())

    def cells(self, row: Any, part: str, columns: list[Column]) -> list[Any]:
        fields = row[part] if columns[0].field else {'': row[part]}
        known = {column.field for column in columns}
        if 'error' in row or any(name not in known and value is not None for name, value in fields.items()):
            sys.exit(f'The row {row["key"]} of {self.name} does not fit the stored schema, so the copy stops here. '
                     'Run `flotilla migrate`, and start again. If nothing was pending, run once with --anew.')
        return [column.cell(fields.get(column.field)) for column in columns]

    def apply(self, operation: str, row: Any) -> None:
        if operation == 'put':
            self.db.execute(self.put, self.cells(row, 'key', self.keys) + self.cells(row, 'value', self.values))
        elif operation == 'clear':
            self.db.execute(f'DELETE FROM {self.name}', ())
        else:
            self.db.execute(self.remove, self.cells(row, 'key', self.keys))


def copy_rows(cluster: Cluster, name: str, types: Any, table: Table) -> int:
    """Returns the entry up to which the copy has all changes. Later events correct what changes meanwhile."""
    indexes: list[int] = []
    page: Any = {'more': True, 'next': None}
    while page['more']:
        page = cluster.ask('GET', '/tables/' + urllib.parse.quote(name, safe=''), typed='', next=page['next'])
        if cluster.schema([name])[name] != types:
            raise psycopg.Rollback()  # follow() begins again with the new types
        indexes.append(page['index'])
        for row in page['rows']:
            table.apply('put', row)
    return min(indexes)


def apply_page(cluster: Cluster, db: Connection, name: str, types: Any, events: list[Any], copy: Any) -> None:
    """`copy` has the types of the table in PostgreSQL, and the index at which its rows were copied."""
    if types['previous_row']:  # A step is converting the rows. They are copied once it has ended.
        copy['index'] = None
        return
    is_hashed = copy.setdefault('hashed', 'types' not in copy)
    table = Table(db, name, types, is_hashed)
    if copy.get('types') != types or copy['index'] is None:
        table.make_empty(Table(db, name, copy['types'], is_hashed) if 'types' in copy else None)
        copy.update(types=types, index=copy_rows(cluster, name, types, table))
    for event in events:
        if event.get('table') == name and event['index'] > copy['index']:
            table.apply(event['operation'], event)


def follow(cluster: Cluster, db: Connection, consumer: str, names: list[str], anew: bool) -> None:
    def load() -> Any:
        return db.execute('SELECT tables, position, copies FROM flotilla_export WHERE consumer = %s',
                          [consumer]).fetchone()

    def save(position: str | None, copies: Any) -> None:
        db.execute('UPDATE flotilla_export SET tables = %s, position = %s, copies = %s WHERE consumer = %s',
                   [names, position, json.dumps(copies), consumer])

    cluster.schema(names)  # a wrong name must not make a consumer
    # This waits for any other exporter of the consumer, and for the last transaction of one that was killed.
    db.execute('SELECT pg_advisory_lock(hashtext(%s))', [f'flotilla:{consumer}'])
    db.execute('CREATE TABLE IF NOT EXISTS flotilla_export '
               '(consumer text PRIMARY KEY, tables text[], position text, copies json)')
    db.execute("INSERT INTO flotilla_export VALUES (%s, NULL, NULL, '{}') ON CONFLICT DO NOTHING", [consumer])
    path = '/consumers/' + urllib.parse.quote(consumer, safe='')
    followed, position, copies = load()
    if anew:
        save(None, {name: {**copy, 'index': None} for name, copy in copies.items()})
        cluster.ask('DELETE', path)
    if anew or position is None:
        cluster.ask('PUT', path, {'tables': names})
    elif names != followed:
        sys.exit(f'The consumer {consumer} follows other tables. To change them, run once with --anew.')
    while True:
        _, position, copies = load()
        page = cluster.ask('GET', f'{path}/events', after=position, wait=5 if position else 0)
        schema = cluster.schema(names)  # after the page, so that no event has newer types
        with db.transaction(), db.pipeline():
            for name in names:
                apply_page(cluster, db, name, schema[name], page['events'], copies.setdefault(name, {}))
            save(page['position'], copies)
            position = page['position']
        if position:
            cluster.ask('POST', f'{path}/acknowledge', position=position)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('tables', nargs='+', metavar='TABLE')
    parser.add_argument('--members', default='127.0.0.1:7481', help='addresses or URLs, with commas between them')
    parser.add_argument('--postgres', default='', help='a connection string. Default: the PG* variables')
    parser.add_argument('--consumer', default='postgres', help='each copy needs its own. Default: postgres')
    parser.add_argument('--anew', action='store_true', help='replace the consumer, and copy all rows again')
    given = parser.parse_args()
    logging.getLogger('psycopg').setLevel(logging.ERROR)  # a pipeline repeats its error as a warning
    try:
        with psycopg.connect(given.postgres, autocommit=True, client_encoding='utf8') as db:
            follow(Cluster(given.members.split(',')), db, given.consumer, sorted(set(given.tables)), given.anew)
    except psycopg.Error as error:
        sys.exit(f'PostgreSQL: {error}\nNo event was skipped. Start again once that is solved.')


if __name__ == '__main__':
    main()
