#!/usr/bin/env python3
"""A random condition and its negation split the rows, with and without indexes. ledger_case.py has the usage."""
from ledger_case import TABLES, LedgerCase, Refused, main
from random_statements import Statements, spelled

CONDITIONS = 400


class Negation(LedgerCase):
    def test_each_row_meets_a_condition_or_its_negation_or_makes_it_null(self) -> None:
        statements = Statements()
        self.fill([statements.row() for _ in range(30)])
        refused = 0
        for _ in range(CONDITIONS):
            condition = statements.condition(2)
            tests = {1: condition, 0: f'NOT {condition}', None: f'{condition} IS NULL'}
            try:
                values = self.result(spelled(f'SELECT key, {condition} FROM @ t', TABLES[0], is_ours=True))['rows']
                for table in TABLES:
                    for value, test in tests.items():
                        text = spelled(f'SELECT key FROM @ t WHERE {test}', table, is_ours=True)
                        self.assertEqual(sorted(self.result(text)['rows']),
                                         [[key] for key, own in values if own == value], text)
            except Refused as refusal:
                self.assertIn('more than 15 digits', str(refusal), condition)
                refused += 1
        self.assertLess(refused, CONDITIONS / 10)


if __name__ == '__main__':
    main()
