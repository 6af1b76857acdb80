#!/usr/bin/env python3
"""Rules as an operator meets them: in imports, exports, corrections, /schema and `doctor`. See schema_case.py."""
import json
import sys
import unittest

from rows_case import RowsCase
from schema_case import application

PEOPLE = 3000


def lines(*rows):
    return ''.join(json.dumps({'key': key, 'value': value}) + '\n' for key, value in rows)


def person(boss=None, team='red', pay=1):
    return {'team': team, 'boss': boss, 'pay': pay}


class Rules(RowsCase):
    def setUp(self):
        super().setUp()
        self.start(version='company')
        self.load('teams', lines(('red', {})))
        self.load('people', lines((PEOPLE, person())))

    def refusal(self, *words, given=b''):
        done = self.verb(*words, given=given)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr.decode()

    def test_imports_and_corrections_follow_the_rules(self):
        self.assertRegex(self.refused('people', lines((1, person()), (2, person(pay=0)))), 'line 2: .*check is_paid')
        self.assertRegex(self.refused('people', lines((2, person()), (1, person(7)))),
                         'line 2: .*needs the row 7 of people.*Import that row first')
        self.assertIn('violated', self.refusal('put', 'people', 1, json.dumps(person(pay=0))))
        self.assertIn('dangling', self.refusal('put', 'people', 1, json.dumps(person(7))))
        self.assertEqual(list(self.rows('people')), [PEOPLE])
        self.output('del', 'teams', 'red')
        self.assertEqual(self.rows('people'), {})

    def test_an_export_has_each_row_after_its_targets(self):
        self.load('people', lines(*((number, person(number + 1)) for number in reversed(range(PEOPLE)))))
        self.load('teams', lines(('', {'head': 0})))
        self.load('people', lines((-1, person(-1, team=''))))
        self.load('tasks', lines(([-1, 'sweep'], {'reviewer': 5})))
        self.load('locks', lines(([-1, 'sweep'], True)))
        done = self.verb('export', '--all')
        self.assertNotIn(b'cycle', done.stderr)
        self.assertEqual([row['key'] for row in map(json.loads, done.stdout.splitlines()) if row['table'] == 'people'],
                         list(range(PEOPLE, -2, -1)))
        self.assertEqual([key for key in self.rows('people') if key >= 0], list(range(PEOPLE, -1, -1)))
        self.start('copy', version='company')
        self.output('import', '-', given=done.stdout)
        self.assertEqual(self.output('export', '--all'), done.stdout)

    def test_an_export_with_many_cycles_comes_back(self):
        heads = range(PEOPLE * 4)
        teams = [{'table': 'teams', 'key': f'team {number}', 'value': {'head': number}} for number in heads]
        people = [{'table': 'people', 'key': number, 'value': person(number ^ 1, f'team {number}')} for number in heads]
        # In this order, no row is complete before most others, so they need several log entries but one command.
        self.output('import', '--replace', '-', given=''.join(json.dumps(row) + '\n' for row in teams + people))
        done = self.verb('export', '--all')
        self.assertNotIn(b'could not be ordered', done.stderr)
        tables = [json.loads(line)['table'] for line in done.stdout.splitlines() if b'"red"' not in line]
        self.assertEqual(sorted(tables[-4:]), ['people', 'people', 'teams', 'teams'])
        self.start('copy', version='company')
        self.output('import', '-', given=done.stdout)
        self.assertEqual(self.output('export', '--all'), done.stdout)
        self.assertEqual(self.rows('flotilla:imports'), {})

    def test_a_bad_row_in_a_cycle_is_named_and_leaves_nothing_behind(self):
        self.assertRegex(self.refused('people', lines((1, person(2)), (2, person(3)), (3, person(4)))),
                         'line 3: .*needs the row 4 of people')
        ring = [(-number, person(-(number % 20000 + 1))) for number in range(1, 20001)]
        self.assertRegex(self.refused('people', lines(*ring[:-1], (-20000, person(-1, pay=0)))),
                         'line 20000: .*check is_paid')
        self.assertEqual((list(self.rows('people')), self.rows('flotilla:imports')), ([PEOPLE], {}))

    def test_del_counts_its_cascade_and_a_dry_run_changes_nothing(self):
        self.load('people', lines((1, person(PEOPLE)), (2, person(1))))
        self.assertEqual(self.output('del', '--dry-run', 'teams', 'red'),
                         b'Would remove 4 rows: 3 of people, 1 of teams.\n')
        self.assertIn('has no key', self.refusal('del', '--dry-run', 'people', 7))
        self.load('teams', lines(('blue', {'head': 2})))
        self.assertIn('dangling', self.refusal('del', '--dry-run', 'teams', 'red'))
        self.assertEqual(self.output('del', 'teams', 'blue'), b'Removed 1 row.\n')
        self.assertEqual(self.output('del', 'people', PEOPLE), b'Removed 3 rows.\n')
        self.output('put', 'plain', 'key', 'value')
        self.assertEqual(self.output('del', '--dry-run', 'plain', 'key'), b'Would remove 1 row.\n')
        self.assertEqual(self.rows('plain'), {'key': 'value'})

    def test_the_schema_shows_rules_and_the_doctor_checks_them(self):
        tables = {table['name']: table for table in json.loads(self.to.http('GET', '/schema')[1])['tables']}
        self.assertEqual(tables['people']['rules'][1:], [
            {'name': 'by_boss', 'kind': 'reference', 'target': 'people', 'cascade': True, 'ready': True},
            {'name': 'is_paid', 'kind': 'check', 'ready': True},
            {'name': 'payroll', 'kind': 'total', 'group': 'text', 'sums': 1, 'ready': True}])
        self.load('tasks', lines(([PEOPLE, 'sweep'], {'reviewer': PEOPLE, 'hours': 2})))
        self.to.close()
        self.assertIn('people.payroll: holds', application('company').run('doctor', self.to.directory))
        self.assertIn('people.payroll: not checked', self.program.attempt('doctor', self.to.directory).stdout)
        report = application('misruled').attempt('doctor', self.to.directory).stdout
        self.assertRegex(report, r'PROBLEM +the row \(3000, "sweep"\) of tasks needs the row 2 of people')
        self.assertRegex(report, 'PROBLEM +the total tasks.effort has other counts or sums')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
