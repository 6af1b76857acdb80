#!/usr/bin/env python3
"""The golden files of a table file and its transactions, from three killed members with database format 8.

usage: transactions.py PROGRAM CLOCK_LIBRARY [--record]
"""
import contextlib
import json
import pathlib
import shutil
import sys
import tarfile
import unittest

import contents
import golden
from program import Member, Program, require, wait_until
from record import BEGIN, SOON, anonymous

GOLDEN = pathlib.Path(__file__).with_name('transactions.tar.xz')
# The members have stored these addresses, which no other test uses.
HOSTS = ['127.13.0.1', '127.13.0.2', '127.13.0.3']
PORT = 17813
TABLES = {
    'accounts': {
        'key': 'text',
        'row': {'email': 'text', 'balance': 'decimal(2)', 'state': 'enum(open, closed)', 'opened': 'date',
                'seen': 'time', 'grace': 'duration', 'photo': 'optional(blob)', 'tags': 'set(text)',
                'limits': 'map(text, u64)', 'scores': 'list(f64)', 'flags': 'tuple(bool, i8)',
                'home': {'city': 'text', 'zip': 'u32'}},
        'parts': {'by_email': {'unique': ['email'], 'ignore_case': True}, 'by_tag': {'index': ['tags']}},
    },
    'postings': {
        'key': 'uuid',
        'row': {'account': 'text', 'cents': 'i64'},
        'parts': {'by_account': {'reference': ['account'], 'target': 'accounts', 'cascade': True},
                  'turnover': {'total': ['account'], 'sum': ['cents']}},
    },
}


def account(name, **changes):
    row = {'email': f'{name}@example.com', 'balance': '12.50', 'state': 'open', 'opened': '2027-01-04',
           'seen': '2027-01-04T10:20:30.000001Z', 'grace': '90s', 'photo': None, 'tags': ['a', 'b'],
           'limits': {'day': 5}, 'scores': [0.5], 'flags': [True, -1], 'home': {'city': 'Łódź', 'zip': 90001}}
    return {'table': 'accounts', 'key': name, 'value': row | changes}


def posting(number, name, cents):
    key = f'00000000-0000-4000-8000-{number:012}'
    return {'table': 'postings', 'key': key, 'value': {'account': name, 'cents': cents}}


def post(member, path, body, *headers):
    status, answer, _ = member.http('POST', path, json.dumps(body), *headers)
    return [status, json.loads(answer.encode('latin-1'))]


def basis_of(member, **read):
    status, answer = post(member, '/batch/read', read)
    require(status == 200, answer)
    return answer['result']['basis']


def commit(member, request, body):
    return post(member, '/batch/commit', {'name': request, 'args': []} | body, f'Idempotency-Key:{request}')


def rows_of(member):
    return {table: post(member, '/batch/read', {'table': table})[1]['result']['rows'] for table in TABLES}


def program_at(moment, files):
    return Program(sys.argv[1]).at(moment, sys.argv[2], files)


@contextlib.contextmanager
def cluster(program, files):
    options = '--tables', files / 'tables.json', '--cluster', ','.join(f'{host}:{PORT}' for host in HOSTS)
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(Member(program, files / host, *options, host=host, port=PORT)) for host in HOSTS]
        for member in members:
            member.wait()
        yield members


def run_transactions(member):
    """Returns the body and the answer for each request id."""
    outcomes = {}

    def run(request, status, **body):
        outcomes[request] = body, commit(member, request, body)
        require(outcomes[request][1][0] == status, outcomes[request])

    run('open', 200, writes=[account('alice'), account('bob'), account('carol')], result='opened')
    before = basis_of(member, table='accounts', keys=['alice', 'nobody'])
    run('book', 200, basis=before, result=2,
        writes=[account('alice', balance='9.50'), posting(1, 'alice', -300), posting(2, 'bob', 300)])
    run('conflict', 409, basis=before, writes=[account('alice', balance='0.00')])
    run('duplicate', 422, writes=[account('dave', email='ALICE@example.com')])
    run('dangling', 422, writes=[posting(3, 'nobody', 1)])
    run('given up', 422, basis=basis_of(member, table='accounts', index='by_tag', key='a'), error='no funds')
    run('cascade', 200, basis=basis_of(member, table='postings'),
        writes=[{'table': 'accounts', 'key': 'bob', 'remove': True}])
    return outcomes


def record(files):
    (files / 'tables.json').write_text(json.dumps(TABLES))
    with cluster(program_at(BEGIN, files), files) as members:
        first = members[0]
        first.run('migrate')
        for member in members:
            member.run('checkpoint')
        expected = {'outcomes': run_transactions(first), 'rows': rows_of(first)}
        for member in members:
            wait_until('each member has all rows', lambda member=member: rows_of(member) == expected['rows'])
        first.run('backup', files / 'backup')
    require(all((files / host / 'votes').exists() for host in HOSTS), 'a member has saved no votes')
    (files / 'expected.json').write_text(json.dumps(expected, indent=1))
    with tarfile.open(GOLDEN, 'x:xz') as archive:
        for name in 'tables.json', 'expected.json', 'backup', *HOSTS:
            archive.add(files / name, name, filter=anonymous)


class Golden(unittest.TestCase):
    def setUp(self):
        self.files = golden.unpack(GOLDEN, self.enterContext)
        self.expected = json.loads((self.files / 'expected.json').read_text())
        self.program = program_at(SOON, self.files)

    def check(self, member):
        # Release 1.3 remembered no name or arguments, so no request can be shown to be a repetition.
        for request, (body, _) in self.expected['outcomes'].items():
            status, answer = commit(member, request, body)
            self.assertEqual(status, 400, request)
            self.assertIn('already used', answer['error'])
        self.assertEqual(rows_of(member), self.expected['rows'])
        member.run('backup', self.files / 'now')
        now, recorded = (contents.of_file(self.files / name)['tables'] for name in ('now', 'backup'))
        self.assertTrue(now == recorded)
        _, refusal = commit(member, 'new', {'writes': [account('erin', email='Carol@example.com')]})
        self.assertEqual(refusal['name'], 'duplicate')

    def test_killed_members_have_their_rows_and_results(self):
        with cluster(self.program, self.files) as members:
            self.check(members[1])
            members[0].run('compare')

    def test_the_log_alone_gives_the_same_bytes(self):
        expected = contents.of_file(self.files / 'backup')
        (self.files / HOSTS[0] / 'state').unlink()
        shutil.rmtree(self.files / HOSTS[0] / 'redo')
        self.program.run('replay', self.files / HOSTS[0], self.files / 'out', '--index', expected['index'],
                         '--tables', self.files / 'tables.json', '--include-uncertain')
        self.assertTrue(contents.of_file(self.files / 'out/state/data.mdb') == expected)

    def test_a_restored_backup_has_its_rows_and_results(self):
        self.program.run('restore', self.files / 'backup', self.files / 'restored')
        with Member(self.program, self.files / 'restored', '--tables', self.files / 'tables.json') as member:
            member.wait()
            self.check(member)


if __name__ == '__main__':
    golden.main(record, sys.argv[3:])
