#!/usr/bin/env python3
"""Random transactions give the same rows in each order of their writes, and the outcome of SQLite with deferred
constraints. usage: commit_order_test.py FLOTILLA -"""
import collections
import contextlib
import itertools
import json
import os
import random
import sqlite3
import sys

from flotilla.remote import Error
from remote_case import RemoteCase, main, program

# Each order of the writes gets a world of its own, which is the first part of all keys.
ID = 'tuple(i32, i32)'
TABLES = {
    'boards': {'key': ID, 'row': {'title': ID}, 'parts': {'by_title': {'unique': ['title']}}},
    'cards': {'key': ID, 'row': {'board': ID, 'place': ID},
              'parts': {'of_board': {'reference': ['board'], 'target': 'boards', 'cascade': True},
                        'by_place': {'unique': ['place']}}},
    'notes': {'key': ID, 'row': {'card': ID},
              'parts': {'of_card': {'reference': ['card'], 'target': 'cards', 'cascade': True}}},
    'pins': {'key': ID, 'row': {'card': ID}, 'parts': {'of_card': {'reference': ['card'], 'target': 'cards'}}},
}
SQL = '''
PRAGMA foreign_keys = ON;
CREATE TABLE boards(id INTEGER PRIMARY KEY, title);
CREATE TABLE cards(id INTEGER PRIMARY KEY,
                   board REFERENCES boards ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, place);
CREATE TABLE notes(id INTEGER PRIMARY KEY, card REFERENCES cards ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE pins(id INTEGER PRIMARY KEY, card REFERENCES cards DEFERRABLE INITIALLY DEFERRED);
'''
FIRST = {('boards', 0): (0,), ('boards', 1): (1,), ('boards', 2): (2,),
         ('cards', 0): (0, 0), ('cards', 1): (0, 1), ('cards', 2): (1, 2),
         ('notes', 0): (0,), ('notes', 1): (1,), ('notes', 2): (2,), ('pins', 0): (2,)}


def outcome_in_sqlite(writes):
    """Returns the rows after the writes, or None if they are refused."""
    with contextlib.closing(sqlite3.connect(':memory:')) as db:
        db.executescript(SQL)
        for (table, key), row in [*FIRST.items(), *sorted(writes.items(), key=lambda write: write[1] is None)]:
            names = list(TABLES[table]['row'])
            if row is None:
                db.execute(f'DELETE FROM {table} WHERE id = ?', [key])
            else:
                db.execute(f'INSERT INTO {table} VALUES (?{", ?" * len(row)}) ON CONFLICT DO UPDATE SET ' +
                           ', '.join(f'{name} = excluded.{name}' for name in names), [key, *row])
        try:
            db.commit()
        except sqlite3.IntegrityError:
            return None
        # SQLite cannot defer a unique constraint.
        for table, column in [('boards', 'title'), ('cards', 'place')]:
            if db.execute(f'SELECT 1 FROM {table} GROUP BY {column} HAVING count(*) > 1').fetchone():
                return None
        rows = {(table, key): tuple(row) for table in TABLES for key, *row in db.execute(f'SELECT * FROM {table}')}
        # Where a cascade takes a row that was just put, SQLite's outcome depends on the order of the statements.
        return rows if all(row is None or place in rows for place, row in writes.items()) else None


def write(txn, world, writes):
    for (table, key), row in writes:
        if row is None:
            txn.remove(table, (world, key))
        else:
            txn.put(table, (world, key), [(world, value) for value in row])


def read(txn, world):
    return {(table, row.key[1]): tuple(value[1] for value in row.value.values())
            for table in TABLES for row in txn.rows(table, key=[world])}


class CommitOrder(RemoteCase):
    def test_each_order_has_the_outcome_of_sqlite(self):
        file = self.files / 'tables.json'
        file.write_text(json.dumps(TABLES))
        client = self.client(self.serve(program.Program(sys.argv[1]), '--tables', file))
        worlds, seen = itertools.count(), collections.Counter()
        for seed in range(int(os.environ.get('SEEDS', '120'))):
            dice = random.Random(seed)
            writes = {}
            for _ in range(dice.randint(2, 4)):
                table = dice.choice(['boards', 'boards', 'cards', 'cards', 'cards', 'notes', 'pins'])
                row = tuple(dice.randrange(4) for _ in TABLES[table]['row'])
                writes[table, dice.randrange(4)] = None if dice.random() < 0.4 else row
            expected = outcome_in_sqlite(writes)
            seen[expected is None] += 1
            orders = list(itertools.permutations(writes.items()))
            for order in dice.sample(orders, min(len(orders), 6)):
                client.transact(write, world := next(worlds), FIRST.items())
                try:
                    client.transact(write, world, order)
                except Error as error:
                    self.assertIsNone(expected, f'seed {seed}, {order}: {error}')
                    self.assertIn(error.name, ['duplicate', 'dangling'])
                    self.assertEqual(client.transact(read, world), FIRST)
                else:
                    self.assertEqual(client.transact(read, world), expected, f'seed {seed}, {order}')
        self.assertGreater(min(seen[True], seen[False]), 20)


if __name__ == '__main__':
    main()
