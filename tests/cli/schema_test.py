#!/usr/bin/env python3
"""The verbs on a database with a stored schema.

usage: schema_test.py PROGRAM DECLARED_TABLES, with tests/chaos/clock.cpp built beside it
"""
import http.client
import json
import pathlib
import re
import struct
import sys
import time
import unittest

from program_case import wait_until
from schema_case import USERS, SchemaCase, application

CLOCK_LIBRARY = pathlib.Path(sys.argv[2]).resolve().parent.parent / 'chaos/libchaos_clock.so'


def key_of(user):
    return struct.pack('>I', user ^ 1 << 31)


class Steps(SchemaCase):
    def status(self, member):
        return ' '.join(self.program.attempt('status', '-c', member.address).stdout.split())

    def problems(self, member):
        found = json.loads(self.program.attempt('status', '--json', '-c', member.address).stdout)['problems']
        return [one['what'] for one in found if not one['what'].startswith('The disk of')]

    def verdict_of_page(self, member):
        connection = http.client.HTTPConnection('127.0.0.1', member.port, timeout=60)
        self.addCleanup(connection.close)
        connection.request('GET', '/status/events')
        line = next(line for line in connection.getresponse() if b'"verdict"' in line)
        return json.dumps(json.loads(line.removeprefix(b'data: '))['verdict'])

    def test_pending_steps_are_shown_and_wait_for_migrate(self):
        member = self.serve(application('indexes'))
        wait_until('it logs them', lambda: 'build the index users.by_tag is pending' in member.log.read_text())
        listed = self.ask(member, 'migrate', '--dry-run')
        self.assertRegex(listed, r'pending +record the types of users\npending +build the index users.by_email\n')
        self.assertEqual([step['state'] for step in member.status()['steps']], ['pending'] * 6)
        self.assertRegex(self.status(member), '6 steps are pending: record .* and 2 more. .* run: flotilla migrate')
        self.assertIn('6 steps are pending', self.verdict_of_page(member))
        self.assertIn('flotilla_steps_pending 6\n', member.http('GET', '/metrics')[1])
        self.assertEqual(self.problems(member), [])
        self.assertRegex(self.program.run('doctor', member.directory), r'format +9\n')

        self.assertEqual(self.ask(member, 'migrate'), listed + 'All steps are done.\n')
        self.assertEqual(self.ask(member, 'migrate'), 'There is nothing to do.\n')
        self.assertNotIn('step', self.status(member))
        self.assertRegex(self.program.run('doctor', member.directory), 'format +9, with a stored schema')
        self.assertEqual(self.program.attempt('migrate', '--rows-per-second', '0').returncode, 64)

    def test_a_failed_step_names_its_row_and_is_a_warning(self):
        member = self.filled()
        self.call(member, 'save', 5000, ['mail7', 'Oslo', []])
        self.restart(member, application('indexes'))
        self.assertIn('the rows 7 and 5000 of users', self.refusal('migrate', '-c', member.address))
        problem, = self.problems(member)
        self.assertRegex(problem, 'build the index users.by_email has failed: .*the rows 7 and 5000')
        self.assertEqual(self.program.attempt('status', '-c', member.address).returncode, 1)
        self.assertIn('has failed', self.verdict_of_page(member))
        self.call(member, 'erase', 5000)
        self.ask(member, 'migrate')
        self.assertEqual(self.problems(member), [])

    def test_migrate_does_not_call_a_half_upgraded_cluster_done(self):
        old = self.filled()
        new = self.serve(application('indexes'), 'new', '--join', old.address)
        self.wait_for_voters(old, 2)
        new.wait()
        self.assertIn(f'that of {new.address} has one to build', self.refusal('migrate', '-c', old.address))
        self.assertIn('not all voters declare the same tables', self.refusal('migrate', '-c', new.address))

    def test_a_step_goes_on_after_a_restore_and_a_recovery(self):
        member = self.filled()
        self.restart(member, application('indexes'))
        self.assertRegex(self.begin_slow_step(member), rf'^build the index users.by_email: \d+ of {USERS} rows\n')
        self.assertRegex(self.status(member), rf'users.by_email is running: \d+ of {USERS} rows')
        self.assertEqual(self.problems(member), [])
        self.ask(member, 'backup', self.files / 'backup')
        member.close()
        self.assertRegex(self.program.run('verify', self.files / 'backup'), 'step +build the index users.by_email: ')
        self.assertIn('users.by_email: fits its rows', self.program.run('doctor', member.directory))
        self.assertIn('users.by_email: has the keys', application('indexes').run('doctor', member.directory))

        self.program.run('restore', self.files / 'backup', self.files / 'restored')
        for segment in (member.directory / 'log').iterdir():
            segment.unlink()
        self.program.run('recover', '--salvage', '--yes', member.directory)
        for name in 'restored', 'data':
            self.check_step_ends(self.serve(application('indexes'), name), self.finish_step)

    def check_step_ends(self, member, wait):
        wait(member)
        self.assertEqual([step['name'] for step in member.status()['steps']], ['by_city', 'by_tag'])
        member.close()
        self.assertIn(f'users.by_email: {USERS} pairs', application('indexes').run('doctor', member.directory))

    def test_a_step_goes_on_after_the_time_was_set_back(self):
        member = self.filled()
        hasty = application().at(int(time.time()) + 365 * 24 * 3600, CLOCK_LIBRARY, self.files)
        hasty.environment['VERSION'] = 'indexes'
        self.restart(member, hasty)
        self.begin_slow_step(member)
        self.ask(member, 'backup', self.files / 'backup')
        member.kill()
        words = 'restore', '--reset-time', self.files / 'backup', self.files / 'new'
        self.assertIn('timers of the application (tick)', self.refusal(*words))
        self.program.run(*words, '--timers', 'keep')
        self.check_step_ends(self.serve(application('indexes'), 'new'), self.wait_for_step)

    def test_the_entries_of_a_step_are_legible_and_can_be_replayed(self):
        member = self.filled('indexes')
        self.ask(member, 'backup', self.files / 'backup')
        self.write(member, 'later')
        member.close()
        log = self.program.run('log', member.directory, '--command', '__schema')
        begun = re.search(r'(\d+) .* __schema: begin to build the index users.by_city, at the default pace', log)[1]
        # Some entries of a step do no work. They measure what an empty entry costs, or wait for the next batch.
        pieces = re.findall(rf'(\d+) .* __schema: continue the step of users that entry {begun} has begun', log)
        work = r'(?s)step +continue the step of users.*"flotilla:sorting": put'
        piece = next(one for one in pieces
                     if re.search(work, application('indexes').run('explain', member.directory, one)))
        explained = self.program.attempt('explain', member.directory, begun)
        self.assertRegex(explained.stdout, 'step +begin to build the index users.by_city')
        self.assertIn('Use a program that has all commands', explained.stderr)
        self.assertIn('runs the command __schema', self.refusal('skip', piece, member.directory))

        self.program.run('replay', member.directory, self.files / 'later', '--backup', self.files / 'backup')
        self.assertEqual(self.serve(application('indexes'), 'later').http('GET', '/tables/t/later')[0], 200)
        application('indexes').run('replay', member.directory, self.files / 'earlier', '--index', piece)
        earlier = self.serve(application('indexes'), 'earlier')
        self.wait_for_step(earlier)
        self.assertEqual([step['name'] or step['table'] for step in earlier.status()['steps']], ['by_tag', 'words'])

    def test_typed_errors_have_a_name_and_data(self):
        member = self.filled('indexes')
        status, body, _ = member.http('POST', '/commands/buy', '[7]')
        body = json.loads(body)
        self.assertEqual((status, body['name'], body['data']), (422, 'sold_out', [7, 'a "quoted" ]']))
        body = json.loads(member.http('POST', '/commands/save', '[5000, ["mail7", "Oslo", []]]')[1])
        self.assertEqual((body['name'], body['data']), ('duplicate', ['users', 'by_email', '5000', '7']))
        self.assertEqual(list(json.loads(member.http('GET', '/tables/t/none')[1])), ['error'])

    def test_plain_writes_to_a_declared_table_are_refused(self):
        member = self.filled('indexes')
        before = self.ask(member, 'ls', 'users.by_email')
        for table in 'users', 'users.by_email':
            refusal = f'table {table} belongs to the stored schema'
            batch = json.dumps([{'op': 'put', 'table': table, 'key': 'k', 'value': 'v'}])
            for request in (('PUT', f'/tables/{table}/k', 'v'), ('DELETE', f'/tables/{table}/k'),
                            ('POST', '/batch', batch), ('PUT', f'/tables/{table}/k', 'v', 'If-None-Match:*'),
                            ('POST', '/batch', json.dumps([{'op': 'remove', 'table': table, 'key': 'k'}]))):
                status, body, _ = member.http(*request)
                self.assertEqual(status, 400, request)
                self.assertIn(refusal, body)
            self.assertIn(refusal, self.refusal('put', '-c', member.address, table, 'k', 'v'))
            self.assertIn(refusal, self.refusal('del', '-c', member.address, table, 'k'))
        self.assertEqual(self.ask(member, 'ls', 'users.by_email'), before)


class Indexes(SchemaCase):
    def findings(self, program, member):
        def files():
            return {path: path.read_bytes() for path in member.directory.rglob('*') if path.is_file()}
        before = files()
        done = program.attempt('doctor', '--json', member.directory)
        self.assertEqual(files(), before)
        report = json.loads(done.stdout)
        found = [index['problem'] for index in report['indexes'] if index['problem']]
        self.assertEqual((len(report['indexes']), report['sound'], done.returncode), (3, not found, 1 if found else 0))
        return found

    def spoiled(self, old, new):
        """Returns a closed member whose checksums are right again after bytes have changed."""
        member = self.filled('indexes')
        member.close()
        file = member.directory / 'state/data.mdb'
        self.assertIn(old, file.read_bytes())
        file.write_bytes(file.read_bytes().replace(old, new))
        self.assertIn('Indexes may differ', self.program.run('recover', '--salvage', '--yes', member.directory))
        return member

    def test_only_the_functions_show_a_changed_key(self):
        member = self.filled('indexes')
        member.close()
        self.assertEqual(self.findings(self.program, member), [])
        self.assertEqual(self.findings(application('indexes'), member), [])
        self.assertRegex(self.program.run('doctor', member.directory),
                         '(?s)needs a program that declares.*lacks the functions')
        older = application().attempt('doctor', member.directory)
        self.assertEqual(older.returncode, 1)
        self.assertRegex(str(older.stdout), '(?s)PROBLEM.*does not fit the stored schema.*need another program')
        self.assertEqual(self.findings(application('changed'), member),
                         ['the index users.by_city has a key that this program does not compute for the row 42'])

    def test_a_row_that_is_twice_in_an_index_is_found_and_repaired(self):
        member = self.spoiled(b'mail0\0\0' + key_of(0), b'mail0\0\0' + key_of(43))
        self.assertEqual(self.findings(self.program, member),
                         ['the index users.by_email lacks a row, or has one twice'])
        self.assertIn('does not compute for the row 43', self.findings(application('indexes'), member)[0])
        self.assertRegex(self.program.attempt('doctor', member.directory).stdout,
                         'stop all members.*accept_changed_schema.* flotilla migrate --rebuild users.by_email')
        member.start(application('indexes'))  # after a salvage, a difference does not prevent the start
        member.wait()
        self.ask(member, 'migrate', '--rebuild', 'users.by_email')
        member.close()
        self.assertEqual(self.findings(application('indexes'), member), [])

    def test_a_pair_without_a_row_is_found(self):
        member = self.spoiled(b'tag42\0\0' + key_of(42), b'tag42\0\0' + key_of(7000))
        self.assertEqual(self.findings(self.program, member),
                         ['the index users.by_tag has a key for the row 7000, which does not exist'])

    def test_a_malformed_pair_is_found(self):
        member = self.spoiled(b'tag42\0\0' + key_of(42) + b'\4', b'tag42\0\0' + key_of(42) + b'\5')
        self.assertIn('users.by_tag has a malformed pair', self.findings(self.program, member)[0])

    def test_a_missing_pair_is_found(self):
        member = self.spoiled(b'\xa6tag199' * 2000, b'\xa6tag199' * 1999 + b'\xa6tagnew')
        self.assertEqual(self.findings(application('indexes'), member),
                         ['the index users.by_tag lacks a key that this program computes for the row 199'])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
