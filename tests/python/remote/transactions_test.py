#!/usr/bin/env python3
"""transact() of both remote clients. usage: transactions_test.py FLOTILLA DECLARED_TABLES"""
import asyncio
import contextvars
import decimal
import functools
import itertools
import json
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from flotilla import aio
from flotilla.remote import Conflict, Error, OutcomeUnknown, Transaction, Unavailable
from remote_case import LOOP, PATIENCE, RemoteCase, main, program, wait_until

TABLES = {
    'accounts': {'key': 'text', 'row': {'cents': 'i64', 'email': 'optional(text)'}},
    'bookings': {'key': 'i32', 'row': {'room': 'i32', 'price': 'i32'},
                 'parts': {'by_room': {'index': ['room']}, 'sales': {'total': ['room'], 'sum': ['price']}}},
    'marks': {'key': 'text', 'row': {'number': 'i64'}},
}
REF = '123e4567-e89b-12d3-a456-426614174000'
SAMPLE = {'name': b'\xff', 'note': None, 'flag': True, 'tiny': -128, 'big': -2**63, 'huge': 2**64 - 1, 'weight': 0.1,
          'level': 0.0, 'price': decimal.Decimal('-12.50'), 'state': 'paid', 'due': '2026-02-01',
          'seen': '2026-02-01T10:00:00.000001Z', 'delay': '-PT1M', 'tags': [None, 'ü', '7'],
          'states': ['shipped', 'open'],
          'image': [0, 255], 'visits': {'b': '2026-01-02T00:00:00Z', 'a': '2026-01-01T00:00:00Z'},
          'votes': [[10, True], [9, False], [10, False]],
          'origin': [0, REF], 'line': ['1.00', '2026-02-01', [['2.00', '2026-02-02', []]]]}


def on_loop(work):
    return asyncio.run_coroutine_threadsafe(work, LOOP).result()


def store(client, name, cents):
    """Also works during a transaction, like another caller."""
    row = {'cents': cents, 'email': None}
    contextvars.Context().run(client.transact, lambda txn: txn.put('accounts', name, row))


def withdraw(txn, name, cents):
    account = txn.get('accounts', name)
    if account['cents'] < cents:
        raise ValueError('too little')
    txn.put('accounts', name, account | {'cents': account['cents'] - cents})
    return name, account['cents'] - cents


class TransactionCase(RemoteCase):
    def member(self, name='data', *options):
        file = self.files / 'tables.json'
        if not file.exists():
            file.write_text(json.dumps(TABLES))
        return self.start(program.Program(sys.argv[1]), name, '--tables', file, *options)

    def migrated(self, member):
        member.wait()
        member.run('migrate')
        return member


class OneMember(TransactionCase):
    def setUp(self):
        super().setUp()
        self.served = self.migrated(self.member())
        self.direct = self.client(self.served)
        store(self.direct, 'a', 100)

    def cents(self, name='a'):
        return self.direct.get('accounts', name)['cents']

    def test_it_returns_the_result_or_raises_the_exception(self):
        self.assertEqual(self.direct.transact(withdraw, 'a', 30), ('a', 70))
        self.raised(ValueError, self.direct.transact, withdraw, 'a', 80)
        self.raised(TypeError, self.direct.transact, lambda txn: (withdraw(txn, 'a', 1), object()), request_id='r')
        self.assertEqual(self.cents(), 70)

    def test_each_attempt_gets_the_arguments_of_the_request(self):
        attempts = []

        def take_last(txn, names):
            attempts.append(names.pop())
            withdraw(txn, 'a', 1)
            if len(attempts) == 1:
                store(self.client(self.served), 'a', 50)
        self.direct.transact(take_last, ['first', 'second'], request_id='r')
        self.assertEqual(attempts, ['second', 'second'])

    def test_mistakes_are_refused_and_change_nothing(self):
        async def asynchronous(txn):
            withdraw(txn, 'a', 1)

        def twice(txn):
            txn.get('accounts', 'a')
            txn.remove('accounts', 'a')
            txn.put('accounts', 'a', {'cents': 1})

        def catching(txn):
            try:
                txn.get('acounts', 'a')
            except Error:
                txn.remove('accounts', 'a')

        for function, words in [(twice, 'twice'), (catching, 'acounts'),
                                (lambda txn: (txn.remove('accounts', 'a'), txn.get('accounts', 'a')), 'first write'),
                                (lambda txn: txn.put('accounts', 'a', {'cents': 1}), 'omits fields')]:
            self.assertIn(words, str(self.raised(Error, self.direct.transact, function)))
        coroutines = []
        self.raised(TypeError, self.direct.transact, lambda txn: coroutines.append(asynchronous(txn)) or coroutines[0])
        coroutines[0].close()
        kept = self.direct.transact(lambda txn: txn)
        self.assertIn('has ended', str(self.raised(Error, kept.remove, 'accounts', 'a')))
        self.assertEqual(self.cents(), 100)

    def test_a_refusal_that_the_function_has_caught_still_discards_all_writes(self):
        def catching(txn, mistake):
            txn.remove('accounts', 'a')
            with self.assertRaises((Error, TypeError)):
                mistake(txn)
        self.assertIn('first write', str(self.raised(Error, self.direct.transact, catching,
                                                     lambda txn: txn.get('accounts', 'b'))))
        self.raised(TypeError, self.direct.transact, catching, lambda txn: txn.put('accounts', 'b', object()))
        self.assertEqual(self.cents(), 100)

    def test_a_nested_transaction_a_forgotten_await_and_a_missing_key_are_refused(self):
        client = aio.Client([self.served.address], timeout=PATIENCE)
        forgotten = []

        async def forgetful(txn):
            forgotten.append(txn.get('accounts', 'none'))
            txn.remove('accounts', 'a')

        async def nesting(txn):
            await client.transact(forgetful)
        self.assertIn('Await each read', str(self.raised(Error, on_loop, client.transact(forgetful))))
        forgotten[0].close()
        self.assertIn('within another', str(self.raised(Error, on_loop, client.transact(nesting))))
        on_loop(client.close())
        self.assertIn('within another', str(self.raised(Error, self.direct.transact,
                                                        lambda txn: self.direct.transact(withdraw, 'a', 1))))
        self.raised(TypeError, self.direct.transact, lambda txn: txn.rows('accounts', key=None))
        self.assertEqual(self.cents(), 100)

    def test_a_request_id_with_other_arguments_is_refused(self):
        def pay(txn, order):
            return withdraw(txn, order['name'], order['cents'])[1]
        for order in {'name': 'a', 'cents': 30}, {'cents': 30, 'name': 'a'}:
            self.assertEqual(self.direct.transact(pay, order, request_id='r'), 70)
        other = {'name': 'a', 'cents': 5}
        self.assertIn('already used', str(self.raised(Error, self.direct.transact, pay, other, request_id='r')))
        self.assertIn('compares the arguments', str(self.raised(TypeError, self.direct.transact, pay,
                                                                other | {'at': object()}, request_id='t')))
        self.assertIn('needs a name', str(self.raised(TypeError, self.direct.transact, lambda txn: 1, request_id='t')))

        class Charge:
            def __init__(self, cents):
                self.cents = cents

            def run(self, txn):
                return withdraw(txn, 'a', self.cents)
        self.direct.transact(Charge(0).run, request_id='u')
        for method in Charge(5).run, type('Refund', (Charge,), {})(0).run:
            self.assertIn('already used', str(self.raised(Error, self.direct.transact, method, request_id='u')))
        self.direct.transact(functools.partial(withdraw, cents=1), 'a', request_id='s')
        self.assertIn('already used', str(self.raised(Error, self.direct.transact, functools.partial(withdraw, cents=2),
                                                      'a', request_id='s')))
        self.assertEqual(self.cents(), 69)

    def test_a_conflict_that_the_function_has_caught_still_ends_its_attempt(self):
        runs = itertools.count()

        def careless(txn):
            cents = txn.get('accounts', 'a')['cents']
            if next(runs) == 0:
                store(self.direct, 'a', 5)
            try:
                txn.get('accounts', 'b')
            except Exception:
                return 'it was caught'
            return cents
        self.assertEqual(self.direct.transact(careless), 5)

    def test_concurrent_reads_all_join_the_basis(self):
        names = [f'n{number}' for number in range(6)]
        client = aio.Client([self.served.address], timeout=PATIENCE)
        for changed in names:
            runs = []

            def disturb(runs=runs, changed=changed):
                runs.append(None)
                if len(runs) % 2:
                    store(self.direct, changed, len(runs))

            def with_threads(txn):
                with ThreadPoolExecutor(len(names)) as pool:
                    list(pool.map(lambda name: txn.get('accounts', name), names))
                disturb()
                txn.remove('accounts', 'b')

            async def with_tasks(txn):
                await asyncio.gather(*(txn.get('accounts', name) for name in names))
                disturb()
                txn.remove('accounts', 'b')
            self.direct.transact(with_threads)
            self.assertEqual(len(runs), 2)
            on_loop(client.transact(with_tasks))
            self.assertEqual(len(runs), 4)
        on_loop(client.close())

    def test_a_rerun_follows_the_conflicts_to_the_first_result(self):
        runs = itertools.count(1)

        def pay(txn):
            txn.get('accounts', 'b')
            if (run := next(runs)) == 1:
                store(self.direct, 'b', 1)  # the next read conflicts, which the log never sees
            result = withdraw(txn, 'a', 80)
            if run in (2, 3):
                store(self.direct, 'b', run)
            return result
        self.assertEqual(self.direct.transact(pay, request_id='invoice'), ('a', 20))
        self.assertEqual(self.direct.transact(pay, request_id='invoice'), ('a', 20))  # it finds too little
        self.assertEqual(next(runs), 6)
        self.raised(ValueError, self.direct.transact, pay, request_id='other')
        store(self.direct, 'a', 580)
        self.assertEqual(self.direct.transact(pay, request_id='invoice'), ('a', 20))
        self.assertEqual(self.direct.transact(pay, request_id='other'), ('a', 500))  # its failure has had no effect
        self.assertIn('already used', str(self.raised(Error, self.direct.transact, withdraw, 'a', 1,
                                                      request_id='invoice')))
        self.assertEqual(self.cents(), 500)

    def test_a_lost_answer_is_asked_for_again_or_reported_with_the_id(self):
        lossy = self.relay(self.served, lambda request, piece: (b'', False) if b'/commit' in request else (piece, True))
        self.assertEqual(self.client(lossy, self.served).transact(withdraw, 'a', 30), ('a', 70))
        unknown = self.raised(OutcomeUnknown, self.client(lossy, timeout=3).transact, withdraw, 'a', 30)
        self.assertEqual(self.direct.transact(withdraw, 'a', 30, request_id=unknown.request_id), ('a', 40))
        self.assertEqual(self.cents(), 40)

    def test_only_a_request_id_needs_a_result_that_can_be_kept(self):
        results = [object(), 'x' * 100_000, object(), {1: (b'a', decimal.Decimal('1.50'), [2.0, {None}])}, None]

        def give(txn):
            withdraw(txn, 'a', 1)
            return results.pop(0)
        for result in results[:2]:
            self.assertIs(self.direct.transact(give), result)
        self.assertIn('the result of the function',
                      str(self.raised(TypeError, self.direct.transact, give, request_id='r')))
        first = self.direct.transact(give, request_id='r')
        self.assertEqual(repr(self.direct.transact(give, request_id='r')), repr(first))
        self.assertEqual(self.cents(), 97)

    def test_the_timeout_ends_a_function_that_waits(self):
        async def silent(txn):
            txn.remove('accounts', 'a')
            await asyncio.Event().wait()
        client = aio.Client([self.served.address])
        self.raised(Unavailable, on_loop, client.transact(silent, request_id='r', timeout=0.1))
        on_loop(client.close())
        self.assertEqual(self.cents(), 100)

    def test_too_many_conflicts_name_the_row(self):
        runs = itertools.count(101)

        def unlucky(txn):
            withdraw(txn, 'a', 1)
            store(self.direct, 'a', next(runs))
        self.assertIn('the row "a" of accounts', str(self.raised(Conflict, self.direct.transact, unlucky, timeout=4)))
        self.assertEqual(self.cents(), next(runs) - 1)


class Values(RemoteCase):
    def test_a_row_that_is_read_and_written_keeps_its_bytes(self):
        member = self.serve(program.Program(sys.argv[2], {'VERSION': 'values'}))

        def stored():
            return member.http('GET', '/tables/samples')[1].partition('"rows"')[2]
        client = self.client(member)
        for level in -0.0, 1.0, 1e17, 5e-324, float('nan'), '-Infinity':
            client.transact(lambda txn: txn.put('samples', REF, SAMPLE | {'level': level}))
            before = stored()
            client.transact(lambda txn: [txn.put('samples', key, row) for key, row in txn.rows('samples')])
            self.assertIn('value', before)
            self.assertEqual(stored(), before)

    def test_a_row_has_names_and_times_as_texts_and_refuses_numbers_that_could_mean_something_else(self):
        client = self.client(self.serve(program.Program(sys.argv[2], {'VERSION': 'values'})))
        client.transact(lambda txn: txn.put('samples', REF, SAMPLE))
        row = client.transact(lambda txn: txn.get('samples', REF))
        for field in 'state', 'due', 'seen', 'delay', 'big', 'huge':
            self.assertEqual(row[field], SAMPLE[field])
        for field, number in {'seen': 1769940000000, 'delay': 60, 'state': 7}.items():
            refusal = self.raised(Error, client.transact, Transaction.put, 'samples', REF, SAMPLE | {field: number})
            self.assertIn(f'.{field} must be', str(refusal))


def selected(rows, way, number):
    """What a read must find in a plain dict."""
    pairs = sorted(rows.items())
    in_room = [pair for pair in pairs if pair[1]['room'] == number % 8]
    return {'get': rows.get(number), 'range': [pair for pair in pairs if number <= pair[0] < number + 4],
            'last': [pair for pair in pairs if pair[0] < number][-1:], 'index': in_room,
            'total': [(len(in_room), sum(row['price'] for _, row in in_room))] * bool(in_room)}[way]


def agrees(attempt, rows):
    return all(seen == selected(rows, *question) for question, seen in attempt['reads'])


def read(txn, way, number):
    if way == 'total':
        return txn.sql('SELECT count, sum_price FROM "bookings.sales" WHERE room = ?', number % 8)
    if way == 'get':
        return txn.get('bookings', number)
    return txn.rows('bookings', **{'range': {'start': number, 'stop': number + 4},
                                   'last': {'stop': number, 'reverse': True, 'limit': 1},
                                   'index': {'index': 'by_room', 'key': number % 8}}[way])


class History(TransactionCase):
    """Each attempt writes a mark of its own, and the changes of that table give the order of the log."""

    def transact_until_stopped(self, client, seed):
        draws = random.Random(seed)

        def function(txn):
            attempt = {'reads': [], 'writes': {}, 'after': len(self.returned)}
            self.attempts[mark := f'{seed}.{next(self.numbers)}'] = attempt
            for _ in range(draws.randint(1, 3)):
                question = draws.choice(['get', 'range', 'last', 'index', 'total']), draws.randrange(24)
                attempt['reads'].append((question, read(txn, *question)))
            for key in draws.sample(range(24), draws.randint(1, 2)):
                row = attempt['writes'][key] = draws.choice([None, *[{'room': draws.randrange(8), 'price': key}] * 2])
                txn.put('bookings', key, row) if row else txn.remove('bookings', key)
            txn.put('marks', mark, {'number': 0})
            return mark
        while not self.stop.is_set():
            self.returned.append(client.transact(function))

    def test_each_read_agrees_with_a_replay_of_the_commits_although_leaders_are_killed(self):
        options = ['--election-timeout', '300']
        members = [self.member('first', *options)]
        members[0].wait()
        members += [self.member(name, '--join', members[0].address, *options) for name in ('second', 'third')]
        wait_until('all vote', lambda: [one['voter'] for one in members[0].status()['members']] == [True] * 3)
        direct = self.client(self.migrated(members[0]), *members[1:])
        self.attempts, self.returned, self.numbers, self.stop = {}, [], itertools.count(), threading.Event()
        changes = direct.watch('marks')
        next(changes)

        def advance():
            goal = len(self.returned) + 60
            wait_until('they commit', lambda: [one.result() for one in callers if one.done()]
                       or len(self.returned) > goal)
        with ThreadPoolExecutor(5) as pool:
            puts = (change for change in changes if change.kind == 'put')
            following = pool.submit(lambda: list(itertools.takewhile(lambda change: change.key != 'end', puts)))
            callers = [pool.submit(self.transact_until_stopped, self.client(*members[seed % 3:], *members[:seed % 3]),
                                   seed) for seed in range(4)]
            try:
                for _ in range(4):
                    advance()
                    leader = wait_until('one leads', lambda: next(
                        (one for one in members if one.status()['role'] == 'leader'), None))
                    leader.kill()
                    advance()
                    leader.start(leader.program)
                    leader.wait()
                self.stop.set()
                for caller in callers:
                    caller.result()
                direct.transact(lambda txn: txn.put('marks', 'end', {'number': 0}))
                commits = following.result(PATIENCE)
            finally:
                self.stop.set()
                changes.close()

        self.assertEqual(sorted(change.key for change in commits), sorted(self.returned))
        states, positions = [{}], {}
        for change in commits:
            attempt = self.attempts[change.key]
            self.assertTrue(agrees(attempt, states[-1]), attempt)
            states.append({key: row for key, row in (states[-1] | attempt['writes']).items() if row})
            positions[change.key] = len(states) - 1
        # Even an attempt that has conflicted saw a single state, with all that had returned before it began.
        oldest = [0, *itertools.accumulate((positions[mark] for mark in self.returned), max)]
        for attempt in self.attempts.values():
            self.assertTrue(any(agrees(attempt, rows) for rows in states[oldest[attempt['after']]:]), attempt)
        self.assertEqual(dict(direct.rows('bookings')), states[-1])
        self.assertGreater(len(self.attempts), len(commits))
        print(f'{len(commits)} commits in {len(self.attempts)} attempts', file=sys.stderr)


if __name__ == '__main__':
    main()
