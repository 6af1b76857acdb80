"""Random rows and statements with decimals and times. `{ours#theirs}` is spelled differently for PostgreSQL."""
import os
import random
import re
from collections.abc import Callable

from ledger_case import Row

SEED = int(os.environ.get('SQL_SEED', '1'))
TIMES = ['2026-01-31T00:00:00Z', '2026-01-31T10:30:00Z', '2026-01-31T23:59:59Z', '2026-02-01T00:00:00Z',
         '2026-02-01T10:30:00Z']
SPELLINGS = [*TIMES, '2026-01-31', '2026-02-01', '2026-01-31 10:30:00', '2026-01-31 12:00', '2026-01-31T11:30:00+01:00',
             '2026-01-31 10:30:00.5', '2026-02-01 00:00:00']


def spelled(statement: str, table: str, *, is_ours: bool) -> str:
    while '{' in statement:
        statement = re.sub(r'\{([^{}#]*)#([^{}#]*)\}', r'\1' if is_ours else r'\2', statement)
    return statement.replace('@', table)


class Statements:
    def __init__(self) -> None:
        self.random = random.Random(SEED)

    def one_of(self, *choices: str | Callable[[], str]) -> str:
        choice = self.random.choice(choices)
        return choice if isinstance(choice, str) else choice()

    def money(self) -> str:
        if self.random.random() < 0.3:
            return f'{self.random.randrange(-10**4, 10**7) / 100:.2f}'
        return self.one_of('0.00', '0.10', '0.20', '0.30', '0.15', '0.99', '-0.05', '4.25', '85.00', '95.00', '100.05')

    def row(self) -> Row:
        placed = self.one_of(*TIMES).replace('Z', self.one_of('Z', 'Z', '.5Z', '.999999Z', '.000001Z'))
        row: Row = {'album': self.random.randrange(4), 'price': self.money(), 'rebate': self.money(),
                    'rate': self.one_of('0.1000', '0.0500', '0.0700', '1.1900', '0.3333', '0.0001', '0.5000'),
                    'quantity': self.random.randrange(1, 8), 'placed': placed, 'day': self.one_of(*TIMES)[:10]}
        if self.random.random() < 0.7:
            row['refund'] = self.money()
        if self.random.random() < 0.7:
            row['sent'] = self.one_of(*TIMES)
        if self.random.random() < 0.7:
            row['extra'] = {'item': '', 'price': self.money(), 'hash': 0, 'state': 'open', 'wait': 'PT1S',
                            'at': self.one_of(*TIMES).replace('Z', self.one_of('Z', '.5Z'))}
        return row

    def number(self, depth: int, table: str = 't') -> str:
        """Returns an expression that depends on a stored decimal."""
        if depth <= 0:
            return self.one_of(*(f'{table}.{name}' for name in ('price', 'price', 'rebate', 'rate', 'refund')),
                               f"{{({table}.extra->>'price')#{table}.extra_price}}")

        def inner() -> str:
            return self.number(depth - self.random.randint(1, 2), table)

        def other() -> str:
            return self.one_of(inner, inner, self.constant, f'{table}.quantity')
        return self.one_of(
            lambda: f'({inner()} {self.one_of("+", "-", "*")} {other()})',
            lambda: f'({other()} {self.one_of("+", "-", "*")} {inner()})',
            lambda: f'({inner()} + {other()} * {other()})',
            lambda: f'round({inner()}, {self.random.randrange(4)})',
            lambda: f'round({inner()}{{#::numeric(80,40)}} / nullif({other()}, 0), 2)',
            lambda: f'{self.one_of("abs", "-")}({inner()})',
            lambda: f'coalesce({inner()}, {other()})',
            lambda: f'CASE WHEN {self.condition(0, table)} THEN {inner()} ELSE {other()} END')

    def constant(self) -> str:
        return self.one_of(self.money, '(0.1 + 0.2)', '(.06 + 0.01)', '3', '0.5', '1.19', '0.33333', '0.000001')

    def moment(self) -> str:
        return f"'{self.one_of(*SPELLINGS)}'{{#::timestamptz}}"

    def time(self, depth: int, table: str = 't') -> str:
        if depth <= 0:
            return self.one_of(f'{table}.placed', f'{table}.sent', f'{table}.day{{#::timestamptz}}',
                               f"{{({table}.extra->>'at')#{table}.extra_at}}")

        def inner() -> str:
            return self.time(depth - self.random.randint(1, 2), table)
        shift = self.one_of('+1 day', '-1 day', '+90 minutes', '-630 minutes', '+1 second')
        return self.one_of(
            lambda: f"{{datetime(#date_trunc('second', }}{inner()}{{, # + interval }}'{shift}')",
            lambda: f"{{date(#date_trunc('day', }}{inner()}{{, # + interval }}'{shift}')",
            lambda: f'coalesce({inner()}, {self.one_of(inner, self.moment)})',
            lambda: f'{{max#greatest}}({table}.placed, coalesce({inner()}, {self.moment()}))',
            lambda: f'(SELECT {inner()})',
            lambda: f'CASE WHEN {table}.quantity > 3 THEN {inner()} ELSE {self.one_of(inner, self.moment)} END')

    def seconds(self, table: str) -> str:
        return f'{{unixepoch(#floor(extract(epoch FROM }}{self.time(1, table)}{{)#))}}'

    def comparison(self, one: str, other: Callable[[], str]) -> str:
        sign = self.one_of('=', '=', '<>', '<', '<=', '>', '>=', '{IS#IS NOT DISTINCT FROM}')
        return self.one_of(lambda: f'{one} {sign} {other()}', lambda: f'{other()} {sign} {one}',
                           lambda: f'{one} {sign} {other()}', lambda: f'{one} BETWEEN {other()} AND {other()}',
                           lambda: f'{one} {self.one_of("IN", "NOT IN")} ({other()}, {other()})')

    def condition(self, depth: int, table: str = 't') -> str:
        def number() -> str:
            return self.number(self.random.randint(0, depth), table)

        def time() -> str:
            return self.time(self.random.randint(0, depth), table)
        choices = [lambda: self.comparison(number(), lambda: self.one_of(number, self.constant)),
                   lambda: self.comparison(time(), lambda: self.one_of(time, self.moment))] * 3
        choices.append(lambda: f'{self.one_of(number, time)} IS {self.one_of("NULL", "NOT NULL")}')
        if depth > 0 and table == 't':
            choices += [
                lambda: f'{self.condition(depth - 1)} {self.one_of("AND", "OR")} {self.condition(depth - 1)}',
                lambda: f'{number()} IN (SELECT {self.number(1, "u")} FROM @ u)',
                lambda: f'{time()} IN (SELECT {self.time(1, "u")} FROM @ u WHERE u.key < 4)',
                lambda: f'{number()} {self.one_of("<", "=", ">")} (SELECT {self.aggregate("u")} FROM @ u '
                        'WHERE u.album = t.album)',
                lambda: f'{self.seconds(table)} - {self.seconds(table)} >= {self.one_of("0", "1", "86400")}']
        return f'({self.one_of(*choices)})'

    def aggregate(self, table: str = 't', over: str = '') -> str:
        value = self.number(self.random.randrange(3), table)
        return self.one_of(f'sum({value}){over}', f'min({value}){over}', f'max({value}){over}',
                           f'round(sum({value}){over}, 2)', f'round(avg({value}{{#::numeric(80,40)}}){over}, 2)')

    def statement(self) -> str:
        """The rows of each have a defined order."""
        def value() -> str:
            return self.one_of(lambda: self.number(self.random.randrange(4)),
                               lambda: self.time(self.random.randrange(3)))
        rest = f'FROM @ t WHERE {self.condition(2)}'
        order = self.one_of('NULLS FIRST', 'NULLS LAST', 'DESC NULLS FIRST', 'DESC NULLS LAST')
        sign = self.one_of('=', '<', '>=')
        return self.one_of(
            lambda: f'SELECT key, {value()} {rest} ORDER BY key',
            lambda: f'SELECT {value()} {rest} ORDER BY 1 {order} LIMIT 7',
            lambda: f'SELECT album, {self.aggregate()}, min({self.time(2)}) {rest} GROUP BY 1 ORDER BY 1',
            lambda: f'SELECT {self.one_of("min", "max")}({value()}) {rest}',
            lambda: f'SELECT {value()}, count(*) {rest} GROUP BY 1 ORDER BY 1 {order}',
            lambda: f'SELECT count(DISTINCT {value()}), count(*) FILTER (WHERE {self.condition(1)}) {rest}',
            lambda: f'SELECT {self.aggregate(over=" OVER (ORDER BY key ROWS 2 PRECEDING)")} {rest} ORDER BY key',
            lambda: f'SELECT count(*) FROM (SELECT {self.time(1)} {rest} UNION SELECT {self.time(1)} FROM @ t) s',
            lambda: f'WITH s(x) AS (SELECT {self.time(2)} {rest}) SELECT count(*) FROM s JOIN @ u ON '
                    + self.one_of(f'x {sign} {self.time(0, "u")}', f'{self.time(0, "u")} {sign} x'),
            lambda: f'WITH s(x) AS (SELECT {self.number(2)} {rest}) SELECT count(*), sum(x + u.price) FROM s '
                    f'LEFT JOIN @ u ON x {sign} {self.number(0, "u")}')
