#!/usr/bin/python3
"""Random statements give PostgreSQL's answers or are refused, with and without indexes. ledger_case.py has the usage.

SQL_STATEMENTS and SQL_SEED choose a longer or another run, and LD_LIBRARY_PATH another SQLite.
"""
import contextlib
import datetime
import decimal
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from typing import Any

import psycopg
from ledger_case import TABLES, LedgerCase, Refused, main
from program import wait_until
from random_statements import SEED, Statements, spelled

COUNT = int(os.environ.get('SQL_STATEMENTS', '2000'))
COLUMNS = {'key': 'bigint', 'album': 'int', 'price': 'numeric', 'rebate': 'numeric', 'rate': 'numeric',
           'refund': 'numeric', 'quantity': 'int', 'placed': 'timestamptz', 'sent': 'timestamptz', 'day': 'date',
           'extra_price': 'numeric', 'extra_at': 'timestamptz'}


def like(ours: Any, theirs: Any) -> Any:
    """Reads a text of ours as a value of the type that PostgreSQL has."""
    if not isinstance(ours, str):
        return ours
    if not isinstance(theirs, datetime.datetime):
        return decimal.Decimal(ours)
    time = datetime.datetime.fromisoformat(ours)
    return time if time.tzinfo else time.replace(tzinfo=datetime.UTC)


class Postgres(LedgerCase):
    def start_postgres(self) -> Any:
        programs = pathlib.Path(max(glob.glob('/usr/lib/postgresql/*/bin')))
        home = self.enterContext(tempfile.TemporaryDirectory())
        how: dict[str, Any] = {'cwd': home, 'env': {}}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(home, 'nobody')
            how['user'] = 'nobody'
        subprocess.run([programs / 'initdb', '-U', 'test', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync',
                        'data'], check=True, stdout=subprocess.DEVNULL, **how)
        server = self.enterContext(subprocess.Popen(
            [programs / 'postgres', '-D', 'data', '-k', home, '-h', '', '-F', '-c', 'log_min_messages=panic',
             '-c', 'timezone=UTC', '-c', 'jit=off'], **how))
        self.addCleanup(server.send_signal, signal.SIGQUIT)

        def connect() -> Any:
            with contextlib.suppress(psycopg.OperationalError):
                return psycopg.connect(f'host={home} user=test dbname=postgres', autocommit=True,
                                       prepare_threshold=None)
        return self.enterContext(wait_until('PostgreSQL is ready', connect))

    def test_each_answer_is_equal_or_refused(self) -> None:
        statements = Statements()
        rows = [statements.row() for _ in range(24)]
        self.fill(rows)
        postgres = self.start_postgres()
        postgres.execute(f'CREATE TABLE lines ({", ".join(map(" ".join, COLUMNS.items()))})')
        for key, row in enumerate(rows, 1):
            flat = {'key': key, **row, **{f'extra_{name}': value for name, value in row.get('extra', {}).items()}}
            postgres.execute(f'INSERT INTO lines VALUES ({", ".join(["%s"] * len(COLUMNS))})',
                             [flat.get(name) for name in COLUMNS])
        refused = set()
        wrong = []
        for number in range(COUNT):
            statement = statements.statement()
            right = [list(row) for row in postgres.execute(spelled(statement, 'lines', is_ours=False))]
            for table in TABLES:
                text = spelled(statement, table, is_ours=True)
                try:
                    ours = self.result(text)['rows']
                except Refused as refusal:
                    refused.add(number)
                    if 'more than 15 digits' not in str(refusal):
                        wrong.append(f'{text}\n  {refusal}')
                    continue
                if len(ours) != len(right) or [list(map(like, *rows)) for rows in zip(ours, right)] != right:
                    wrong.append(f'{text}\n   ours: {str(ours):.300}\n  right: {str(right):.300}')
        version = self.result('SELECT sqlite_version()')['rows'][0][0]
        print(f'SQLite {version}, seed {SEED}: {COUNT} statements, {len(refused)} refused, {len(wrong)} wrong answers')
        if wrong:
            self.fail('\n'.join(sorted(wrong, key=len)[:10]))
        self.assertLess(len(refused), COUNT / 10)


if __name__ == '__main__':
    main()
