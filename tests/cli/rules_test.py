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

    def test_a_cycle_is_imported_without_the_reference_that_the_tools_name(self):
        self.output('put', 'teams', 'red', json.dumps({'head': PEOPLE}))
        done = self.verb('export', '--all')
        self.assertIn(b'could not be ordered by teams.by_head', done.stderr)
        copy = self.start('copy', version='company')
        self.assertIn('declare teams.by_head as model::dropped()', self.refusal('import', '-', given=done.stdout))
        self.restart(copy, application('headless'))
        self.ask(copy, 'migrate')
        self.output('import', '-', given=done.stdout)
        self.restart(copy, application('company'))
        self.ask(copy, 'migrate')
        self.assertEqual(self.output('export', '--all'), done.stdout)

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
