#!/usr/bin/env python3
"""What an administrator repairs without a new release: waiting timers, single rows, and indexes.

usage: admin_test.py PROGRAM DECLARED_TABLES
"""
import json
import re
import sys
import unittest
from pathlib import Path

from program_case import wait_until
from schema_case import USERS, SchemaCase, application

HOUR = 3600


def correctable(version=''):
    program = application(version)
    program.environment['CORRECTABLE'] = '1'
    return program


def user(email, city):
    return json.dumps({'email': email, 'city': city, 'tags': []})


class AdminCase(SchemaCase):
    def refused(self, member, verb, *words):
        return self.refusal(verb, '-c', member.address, *words)

    def tokens(self, member):
        """Returns the options for a token that may only administer, and for one that may do everything else."""
        others = [word for right in ('command', 'query', 'read', 'write') for word in (f'--{right}', '*')]
        for name, rights in ('admin', ['--administer']), ('user', others):
            (self.files / name).write_text(self.ask(member, 'token', 'create', name, *rights))
        return ('--token', self.files / 'admin'), ('--token', self.files / 'user')

    def crash(self, member, program):
        member.kill_and_lose_redo_log()
        member.start(program)
        member.wait()


class Timers(AdminCase):
    def timers(self, member, *words):
        return [json.loads(line) for line in self.ask(member, 'timers', '--json', *words).splitlines()]

    def test_timers_are_listed_in_order_and_cancelled_by_id(self):
        member = self.serve(application('timers'))
        self.assertEqual(self.ask(member, 'timers'), '')
        self.call(member, 'plan', 1, 3 * HOUR, 'relocate', 'no move\x1b')
        self.call(member, 'plan_move', HOUR, [7, 'Oslo'])
        self.call(member, 'plan', 2, 2 * HOUR, 'gone', 'x')
        timers = self.timers(member)
        self.assertEqual([(one['command'], one['typed'], one['arguments']) for one in timers],
                         [('relocate', True, [{'user': 7, 'city': 'Oslo'}]), ('gone', False, ['x']),
                          ('gone', False, ['x']), ('relocate', False, ['no move\x1b'])])
        self.assertGreaterEqual(timers[1]['due_us'] - timers[0]['due_us'], HOUR * 10**6)
        self.assertRegex(self.ask(member, 'timers', '--command', 'relocate'),
                         timers[0]['id']
                         + r'  [-\d]+ [:\d]+ UTC  relocate  \[{"user":7,"city":"Oslo"}\]\n.*u001b"\]\n$')

        ids = [one['id'] for one in timers]
        self.assertEqual(self.ask(member, 'timers', 'cancel', ids[0], ids[2], ids[2]), 'Cancelled 2 timers.\n')
        self.assertIn(f'There is no timer {ids[0]}', self.refused(member, 'timers', 'cancel', ids[0], ids[3]))
        self.crash(member, application('timers'))
        self.assertEqual(self.timers(member), [timers[1]])
        member.close()
        entry = re.search(r'(\d+) .* __cancel_timers', self.program.run('log', member.directory, '--command',
                                                                        '__cancel_timers'))[1]
        self.assertEqual(application('timers').run('explain', member.directory, entry).count('cancel the timer'), 2)

    def test_overdue_timers_of_a_lost_command_are_cancelled_across_pages(self):
        member = self.serve(application('timers'))
        self.call(member, 'plan', 5000, 0, 'gone', '')
        self.call(member, 'plan', 6, HOUR, 'large', 'x' * 900_000)
        self.call(member, 'plan', 1, 2 * HOUR, 'gone', '')
        wait_until('they are overdue', lambda: member.status()['timers_overdue_ms'] > 0)
        self.assertEqual(len({one['id'] for one in self.timers(member, '--command', 'gone')}), 5001)
        some = [one['id'] for one in self.timers(member)[:1500]]
        self.assertEqual(self.ask(member, 'timers', 'cancel', *some), 'Cancelled 1500 timers.\n')
        self.assertEqual(self.ask(member, 'timers', 'cancel', '--command', 'gone'), 'Cancelled 3501 timers.\n')
        self.assertEqual([one['command'] for one in self.timers(member)], ['large'] * 6)
        wait_until('none is overdue', lambda: member.status()['timers_overdue_ms'] == 0)

    def test_a_program_that_a_timer_keeps_from_starting_starts_after_its_cancellation(self):
        member = self.serve(application('timers'))
        self.call(member, 'plan_move', HOUR, [7, 'Oslo'])
        member.close()
        refused = application('renamed').attempt('serve', member.directory, '--listen', member.address)
        self.assertIn('flotilla timers cancel', refused.stderr)
        self.crash(member, application('timers'))
        self.ask(member, 'timers', 'cancel', '--command', 'relocate')
        self.restart(member, application('renamed'))

    def test_the_timers_of_redis_are_spared(self):
        member = self.member('data')
        with member.redis() as client:
            client.ask('SET', 'key', 'value', 'EX', HOUR)
        sweep, = self.timers(member)
        for words in [sweep['id']], ['--command', 'redis_sweep'], ['--command', 'redis_forget']:
            self.assertIn('belong to Flotilla itself', self.refused(member, 'timers', 'cancel', *words))
        self.assertEqual(self.timers(member), [sweep])

    def test_a_timer_that_restarts_itself_is_cancelled_and_a_step_is_spared(self):
        member = self.filled()
        self.restart(member, application('indexes'))
        self.begin_slow_step(member)
        self.assertEqual({one['command'] for one in self.timers(member)}, {'tick'})
        for command in '__schema', '__schema_1.2':
            self.assertEqual(self.ask(member, 'timers', 'cancel', '--command', command), 'Cancelled 0 timers.\n')
        self.assertEqual(self.ask(member, 'timers', 'cancel', '--command', 'tick'), 'Cancelled 2 timers.\n')
        self.wait_for_step(member)

    def test_a_token_must_administer(self):
        member = self.serve(application('timers'))
        self.call(member, 'plan_move', HOUR, [7, 'Oslo'])
        admin, other = self.tokens(member)
        cancel = 'cancel', '--command', 'relocate'
        for words in (), cancel:
            self.assertIn('`administer`', self.refused(member, 'timers', *words, *other))
        self.assertTrue(self.timers(member, *admin)[0]['typed'])
        self.assertEqual(self.ask(member, 'timers', *cancel, *admin), 'Cancelled 1 timer.\n')

    def failed(self, member, count):
        wait_until(f'{count} timers have failed',
                   lambda: sum(one['count'] for one in member.status()['failed_timers']) == count
                   and not self.timers(member))
        return self.timers(member, 'failed')

    def test_failed_timers_outlast_crashes_and_are_retried_or_dropped(self):
        archive = self.files / 'archive'
        member = self.serve(application('timers'), 'data', '--journal', archive)
        wait_until('the archive has a backup', lambda: member.status()['journal']['backup_index'] > 0)
        for key in 7, 8, 9:
            self.call(member, 'plan_move', 0, [key, 'Oslo\x1b'])
        first, second, third = self.failed(member, 3)
        self.assertEqual((first['command'], first['arguments']), ('relocate', [{'user': 7, 'city': 'Oslo\x1b'}]))
        self.assertIn('users', first['message'])
        self.assertNotIn('\x1b', self.ask(member, 'timers', 'failed'))
        self.assertIn("3 timers have failed: 3 of 'relocate'", self.ask(member, 'status'))
        for action in 'retry', 'drop':
            self.assertIn('of the command "relocat"', self.refused(member, 'timers', action, '--command', 'relocat'))
        self.assertIn(f'timers drop {second["id"]}', self.refused(member, 'timers', 'cancel', second['id']))
        self.assertEqual(self.ask(member, 'timers', 'drop', second['id']), 'Dropped 1 timer.\n')
        self.assertIn('There is no failed timer', self.refused(member, 'timers', 'retry', second['id']))
        for crash in member.kill, member.kill_and_lose_redo_log:
            crash()
            member.start(application('timers'))
            member.wait()
            self.assertEqual(self.failed(member, 2), [first, third])
        member.close()
        self.program.run('restore', archive, self.files / 'restored')

        restored = self.serve(application('timers'), 'restored')
        self.assertEqual(self.failed(restored, 2), [first, third])
        self.call(restored, 'fill', 9)
        self.assertEqual(self.ask(restored, 'timers', 'retry', '--command', 'relocate'), 'Restarted 2 timers.\n')
        again, = self.failed(restored, 1)
        self.assertEqual(again['arguments'], third['arguments'])
        self.ask(restored, 'migrate')
        self.assertIn('Oslo\\u001b', self.ask(restored, 'get', 'users', '7'))

    def test_no_failed_timer_is_discarded(self):
        member = self.serve(application('timers'))
        self.call(member, 'plan', 1200, 0, 'tick', 'no number')
        self.call(member, 'plan', 20, 0, 'tick', 'x' * 1_000_000)
        self.assertEqual(len(self.failed(member, 1220)), 1220)
        self.assertIn('1220 timers have failed', ' '.join(self.ask(member, 'status').split()))
        self.assertEqual(self.ask(member, 'timers', 'drop', '--command', 'tick'), 'Dropped 1220 timers.\n')
        self.assertNotIn('timer', self.ask(member, 'status'))

    def test_wrong_usage_cancels_nothing(self):
        member = self.member('data')
        valid = '0' * 48
        for words in (['cancel'], ['cancel', '12'], ['cancel', 'g' * 48], ['cancel', valid, '--command', 'x'], ['drop'],
                      ['list', valid], ['cancel', '--json', valid], ['cancel', '--command', '']):
            self.assertEqual(self.program.attempt('timers', '-c', member.address, *words).returncode, 64, words)
        self.assertIn('There is no timer', self.refused(member, 'timers', 'cancel', valid))


class Corrections(AdminCase):
    def prepared(self, version=''):
        member = self.serve(correctable(version))
        self.ask(member, 'migrate')
        self.call(member, 'fill', USERS)
        return member

    def row(self, member, table, key):
        return json.loads(self.ask(member, 'get', table, key))

    def check_indexes(self, member):
        member.close()
        self.assertIn('has the keys that this program computes', member.program.run('doctor', member.directory))

    def test_a_correction_maintains_the_indexes(self):
        member = self.prepared('indexes')
        self.ask(member, 'put', 'users', 7, user('new', 'Oslo'))
        self.assertRegex(self.ask(member, 'ls', '--index', 'by_city', 'users', 'Oslo'), r'^7  {"email":"new"')
        self.assertIn('the rows 7 and 8 of users', self.refused(member, 'put', 'users', 8, user('new', 'Lima')))
        self.ask(member, 'del', 'users', 7)
        self.assertEqual(self.refused(member, 'del', 'users', 7), 'the table users has no key "7"')
        self.ask(member, 'put', 'users', 8, user('new', 'Lima'))
        self.check_indexes(member)

    def test_put_takes_what_get_prints(self):
        member = self.prepared()
        thing = [0.5, 2, 2**64 - 1, {'1': 'one'}, {'on': True}, [1, [2, 'hall']], ['top', [['leg', []]]], 'priceless']
        self.call(member, 'store', [1, 'a'], thing)
        self.ask(member, 'put', 'things', '{"floor": 2, "room": "b"}', self.ask(member, 'get', 'things', '[1,"a"]'))
        self.assertEqual(*(self.ask(member, 'get', '--raw', 'things', key) for key in ('[1,"a"]', '[2,"b"]')))
        for word in '', '5':
            self.ask(member, 'put', 'words', word, '{no JSON')
            self.assertEqual(self.ask(member, 'get', 'words', word), '{no JSON\n')
            self.ask(member, 'del', 'words', word)

    def test_bad_input_changes_nothing(self):
        member = self.prepared()
        before = self.ask(member, 'ls', 'users')
        for key, row, why in (('seven', user('a', 'b'), 'is no key of users'), (2**31, user('a', 'b'), 'is no key'),
                              (7, '{"email"', 'must be JSON'), (7, '{"email": "a"}', 'city'),
                              (7, user('a', 5), 'city')):
            self.assertIn(why, self.refused(member, 'put', 'users', key, row))
        self.assertIn('lacks parts', self.refused(member, 'del', 'things', 1))
        self.assertIn('use `flotilla put`', self.refused(member, 'call', '__put:users'))
        self.assertEqual(self.ask(member, 'ls', 'users'), before)

    def test_the_program_must_opt_in_and_a_token_must_administer(self):
        member = self.filled()
        admin, other = self.tokens(member)
        changes = ('put', 'users', 7, user('a', 'b')), ('del', 'users', 7)
        for words in changes:
            for token in (), admin:
                self.assertIn('`commands.add(model::correctable(users))`', self.refused(member, *words, *token))
        self.restart(member, correctable())
        self.assertIn('`administer`', self.refused(member, 'call', *other, '__remove:users', '\7'))
        for words in changes:
            self.assertIn('`administer`', self.refused(member, *words, *other))
            self.ask(member, *words, *admin)
        self.ask(member, 'put', 'plain', 'key', 'value', *other)

    def test_a_row_of_another_type_is_corrected_before_the_table_is_recorded(self):
        member = self.serve(correctable())
        self.assertEqual(member.http('PUT', '/tables/users/%80%00%00%07', 'no user')[0], 204)
        self.assertIn('Run `flotilla migrate` first', self.refused(member, 'put', 'users', 7, user('a', 'b')))
        self.assertIn('the row 7 of users', self.refused(member, 'migrate'))
        self.ask(member, 'put', 'users', 7, user('a', 'b'))
        self.ask(member, 'migrate')

    def test_duplicates_that_stop_an_index_are_corrected(self):
        member = self.prepared()
        for key in 5000, 5001:
            self.call(member, 'save', key, ['mail7', 'Oslo', []])
        self.restart(member, correctable('indexes'))
        self.assertRegex(self.refused(member, 'migrate'), '2 rows need another key.*`flotilla put` or `flotilla del`')
        self.ask(member, 'put', 'users', 5000, user('other', 'Oslo'))
        self.assertIn('7 and 5001 of users', self.refused(member, 'migrate'))
        self.ask(member, 'del', 'users', 5001)
        self.ask(member, 'migrate')
        self.check_indexes(member)

    def test_rows_that_a_layout_cannot_convert_are_corrected(self):
        member = self.prepared('indexes')
        for key in 500, 501:
            self.call(member, 'save', key, [f'mail{key}', 'Oslo', []])
        self.restart(member, correctable('numbered'))
        self.assertIn('the row 500 of users cannot be converted', self.refused(member, 'migrate'))
        self.ask(member, 'put', 'users', 500, user('other', 3))
        self.assertIn('the row 501 of users cannot be converted', self.refused(member, 'migrate'))
        self.ask(member, 'del', 'users', 501)
        self.ask(member, 'migrate')
        self.assertEqual(self.row(member, 'users', 500)['city'], 3)
        self.check_indexes(member)

    def test_a_program_with_a_new_layout_or_name_replays_corrections(self):
        for version, table, key, city in ('numbered', 'users', 7, 3), ('moved', 'people', 'user7', 'city3'):
            member = self.serve(correctable('indexes'), version)
            self.ask(member, 'migrate')
            self.ask(member, 'checkpoint')
            self.ask(member, 'put', 'users', 7, user('a', 'city3'))
            self.ask(member, 'put', 'users', 8, user('b', 'city3'))
            self.ask(member, 'del', 'users', 8)
            self.crash(member, correctable(version))
            self.ask(member, 'migrate')
            self.assertEqual(json.loads(self.ask(member, 'ls', '--json', table)),
                             {'key': key, 'value': json.loads(user('a', city))})

    def test_a_table_is_corrected_before_during_and_after_its_move(self):
        member = self.prepared('indexes')
        self.restart(member, correctable('moved'))
        self.call(member, 'add_negative')
        self.ask(member, 'put', 'users', 1, user('by the old name', 'Oslo'))
        self.ask(member, 'put', 'people', 'user2', user('by the new name', 'Oslo'))
        self.assertIn('the row -1 of users', self.refused(member, 'migrate'))
        self.ask(member, 'del', 'users', -1)
        self.ask(member, 'put', 'users', 3, user('negative', 'Oslo'))
        self.begin_slow_step(member)
        self.ask(member, 'put', 'users', 0, user('copied', 'Oslo'))
        self.ask(member, 'put', 'people', 'user999', user('not copied', 'Oslo'))
        self.assertIn('still copying the rows to people', self.refused(member, 'ls', 'people'))
        self.assertIn('still copying the rows to people', self.refused(member, 'export', 'people'))
        self.finish_step(member)
        self.ask(member, 'migrate')
        self.assertEqual([self.row(member, 'people', f'user{key}')['email'] for key in (0, 1, 2, 999)],
                         ['copied', 'by the old name', 'by the new name', 'not copied'])
        self.assertIn('is now named people', self.refused(member, 'del', 'users', 1))
        for words in ('watch', 'users'), ('ls', 'users'), ('get', 'users', 1):
            self.assertIn('people', self.refused(member, *words))
        rows = Path(member.directory).with_suffix('.jsonl')
        rows.write_text('{"key": "1", "value": "late"}\n')
        self.assertIn('under another name', self.refused(member, 'import', 'users', rows))
        self.ask(member, 'del', 'people', 'user1')
        self.check_indexes(member)


class Rebuilds(AdminCase):
    def test_the_status_names_a_spoiled_index_and_its_remedy(self):
        member = self.filled('indexes')
        member.options += '--set', 'accept_changed_schema=true'
        self.restart(member, application('changed'))

        def advice():
            report = json.loads(self.program.attempt('status', '--json', '-c', member.address).stdout)
            return [one['next'] for one in report['problems'] if 'differs from its rows' in one['what']]
        self.assertEqual(wait_until('it is reported', advice),
                         ['No row is lost. Run: flotilla migrate --rebuild users.by_city'])
        self.assertIn('that is ready', self.refused(member, 'ls', '--index', 'by_city', 'users'))
        self.ask(member, 'migrate', '--rebuild', 'users.by_city', '--rebuild', 'users.by_tag')
        self.assertRegex(self.ask(member, 'ls', '--index', 'by_city', 'users', 'elsewhere'), '^42 ')
        self.assertEqual(advice(), [])
        for wrong in 'users.by_age', 'by_city':
            self.assertIn(wrong, self.refused(member, 'migrate', '--rebuild', wrong))

    def test_the_plan_and_the_status_announce_a_renamed_field(self):
        member = self.filled()
        self.restart(member, application('renamed'))
        self.assertRegex(self.ask(member, 'migrate', '--dry-run'), r'record the types of users\n +.*city.*town')
        self.assertRegex(member.status()['steps'][0]['note'], 'city.*town')
        self.assertIn('town', self.program.attempt('status', '-c', member.address).stdout)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
