#!/usr/bin/env python3
"""Imports, exports and backups are complete or say that they are not, whatever interrupts them."""
import json
import os
import resource
import signal
import subprocess
import sys
import threading
import unittest

from program_case import wait_until
from rows_case import RowsCase, payments
from schema_case import application

COUNT = 12_000


def pairs(count, value='v'):
    return 'key,value\n' + ''.join(f'{n:06},{value}\n' for n in range(count))


class Transfers(RowsCase):
    def begin(self, *words, address=None):
        process = subprocess.Popen([self.program.path, *words, '-c', address or self.to.address], text=True,
                                   env=self.program.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def half_imported(self, table, text, address=None):
        """Returns the process, and the rest of its input."""
        process = self.begin('import', table, '-', '--replace', address=address)
        process.stdin.write(text[:len(text) // 2])
        process.stdin.flush()
        wait_until('a batch is stored', lambda: self.output('ls', table, '--count', 1))
        return process, text[len(text) // 2:]

    def test_a_killed_import_continues_and_applies_no_row_twice(self):
        self.start()
        process, _ = self.half_imported('payments', payments(COUNT))
        process.kill()
        self.assertIn('they differ', self.refused('payments', payments(COUNT).replace('name 7,', 'x,'), '--replace'))
        self.assertIn('has fewer', self.refused('payments', payments(5), '--replace'))
        saved_again = payments(COUNT).encode('utf-16')
        self.assertIn('in an earlier run', self.load('payments', saved_again, '--replace', '--encoding', 'utf-16'))
        self.assertEqual(self.rows('totals'), {'cents': COUNT})
        self.assertEqual(self.rows('flotilla:imports'), {})

    def test_of_two_runs_with_the_same_rows_only_one_applies_each(self):
        self.start()
        for table, text in ('payments', payments(COUNT)), ('plain', pairs(4 * COUNT)):
            slow, rest = self.half_imported(table, text)
            self.load(table, text, '--replace')
            self.assertIn('another import', slow.communicate(rest)[1])
        self.assertEqual(self.rows('totals'), {'cents': COUNT})

    def test_an_import_outlasts_its_leader(self):
        first = self.start()
        others = [self.serve(application('payments'), name, '--join', first.address) for name in 'ab']
        self.wait_for_voters(first, 3)
        process, rest = self.half_imported('payments', payments(COUNT))
        first.kill()
        self.assertIn(f'Stored {COUNT} rows', process.communicate(rest)[0])
        self.to = others[0]
        self.assertEqual(self.rows('totals'), {'cents': COUNT})

    def test_an_import_finds_out_what_became_of_batches_that_timed_out(self):
        member = self.start().process
        process, rest = self.half_imported('payments', payments(COUNT))
        member.send_signal(signal.SIGSTOP)
        threading.Timer(12, member.send_signal, [signal.SIGCONT]).start()  # a client waits 10 s
        self.assertIn(f'Stored {COUNT} rows', ''.join(process.communicate(rest)))
        self.assertEqual(self.rows('totals'), {'cents': COUNT})

    def test_a_bad_row_says_what_is_stored_and_its_correction_continues(self):
        self.start('data', '--set', 'entry_bytes_max=64KiB')
        self.output('put', 't', '007000', 'mine')
        said = self.refused('t', pairs(3 * COUNT))
        stored = self.rows('t')
        self.assertEqual(stored.pop('007000'), 'mine')
        self.assertIn('line 7002: the key "007000" is already', said)
        self.assertIn(f'Stored: {len(stored)} rows, up to and including line {len(stored) + 1}.', said)
        self.assertRegex(self.refused('t', pairs(COUNT).replace('007000,v', 'x,' + 'v' * 70_000)), 'line 7002: .*bytes')
        self.assertIn('line 2:', self.refused('t', pairs(COUNT), '--restart'))
        self.load('t', pairs(COUNT), '--replace')
        self.assertEqual(list(self.rows('t').values()), ['v'] * COUNT)

    def test_an_import_does_not_continue_in_a_table_that_was_emptied(self):
        self.start()
        text = pairs(3, 'v' * 200_000)
        self.assertIn('Stored: 2 rows', self.refused('t', text + 'odd'))
        for key in self.rows('t'):
            self.output('del', 't', key)
        self.assertIn('empty now', self.refused('t', text))

    def test_indexes_hold_and_a_newer_program_replays_an_import(self):
        users = 'id,email,city,tags\n1,a@x,Oslo,\n2,b@x,Oslo,"[""new""]"\n'
        self.start(version='indexes')
        self.assertRegex(self.refused('users', users + '3,a@x,Rome,'), 'line 4: .*by_email')
        self.load('users', users)
        self.assertIn(b'b@x', self.output('ls', '--index', 'by_tag', 'users', 'new'))
        self.start('old', version='')
        self.load('users', users)
        self.to.kill_and_lose_redo_log()
        self.to.start(application('layout'))
        self.to.wait()
        self.assertIn('flotilla migrate', self.refused('users', users))
        self.ask(self.to, 'migrate')
        self.load('users', 'id,email,city,tags,rank\n3,c@x,Rome,,7')
        self.assertEqual([row['rank'] for row in self.rows('users').values()], [0, 0, 7])

    def test_a_table_takes_no_import_unless_its_program_allows_it(self):
        self.start()
        self.assertIn('model::import_into()', self.refused('totals', 'key,value\ncents,5'))

    def test_an_export_is_one_moment_or_fails(self):
        self.start()
        self.load('t', pairs(500, 'v' * 100_000))  # more than the sockets hold
        whole, cut = self.begin('export', 't'), self.begin('export', 't')
        for process in whole, cut:
            process.stdout.readline()
        self.output('put', 't', '000499', 'later')
        self.assertEqual({len(json.loads(line)['value']) for line in whole.stdout}, {100_000})
        self.assertEqual(whole.wait(), 0)
        self.restart(self.to, self.to.program)
        self.assertIn('not complete', cut.communicate()[1])
        self.assertEqual(cut.returncode, 1)

    def test_an_environment_of_lmdb_is_imported_and_not_served(self):
        old = self.files / 'old'
        old.mkdir()
        head = 'VERSION=3\nformat=print\n{}type=btree\nHEADER=END\n'
        # mdb_load 0.9.31 ignores the flags of the first table in a dump.
        for dump in (head.format('database=accounts\n') + ' alice\n \\ff\nDATA=END\n'
                     + head.format('database=tags\ndupsort=1\n') + ' a\n 1\n a\n 2\nDATA=END\n',
                     head.format('') + f' loose\n {"x" * 48}\nDATA=END\n'):
            subprocess.run(['mdb_load', old], input=dump, text=True, check=True)
        self.assertIn(f'flotilla import {old}', self.refusal('serve', old, '--listen', '127.0.0.1:0'))
        self.assertEqual(sorted(os.listdir(old)), ['data.mdb', 'lock.mdb'])
        self.start(version='indexes')
        self.assertIn(b'unnamed', self.verb('import', old).stderr)
        self.output('import', 'main', old)
        self.assertEqual(self.rows('accounts'), {'alice': {'base64': '/w=='}})
        self.assertEqual(self.rows('main'), {'loose': 'x' * 48})
        self.assertEqual(self.output('ls', 'tags'), b'"a"  "1"\n"a"  "2"\n')
        os.truncate(old / 'data.mdb', os.path.getsize(old / 'data.mdb') - 4096)
        self.assertIn(b'cut off', self.verb('import', 'main', old).stderr)

    def test_an_export_of_all_tables_makes_them_again(self):
        self.start(version='indexes')
        self.call(self.to, 'fill', 3)
        self.load('tags', 'key,value\na,1\na,2', '--duplicates')
        self.output('token', 'create', 'ann', '--read', 'tags')
        everything = self.output('export', '--all')
        self.assertEqual({json.loads(line)['table'] for line in everything.splitlines()}, {'tags', 'users'})
        self.start('copy', version='indexes')
        self.output('import', '-', given=everything)
        self.assertEqual(self.output('export', '--all'), everything)
        self.to = self.member('without types')
        self.assertIn(b'no stored schema', self.verb('import', '-', given=everything).stderr)

    def test_a_backup_goes_through_pipes(self):
        self.to = self.member('data')
        self.output('put', 't', 'k', 'v')
        backup = self.output('backup', '-')
        self.assertIn(b'sound', self.output('verify', '-', given=backup))
        self.assertEqual(self.verb('restore', '-', self.files / 'new', given=backup[:-4096]).returncode, 1)
        self.output('restore', '/dev/stdin', self.files / 'new', given=backup)
        self.to = self.member('new')
        self.assertEqual(self.rows('t'), {'k': 'v'})
        for words in ['backup'], ['export', 't']:
            self.assertIn(b'No space', self.verb(*words, '/dev/full').stderr)

    @unittest.skipIf(os.environ.get('SANITIZED'), 'sanitizers need more address space')
    def test_an_endless_row_is_refused_within_a_limit_on_memory(self):
        self.to = self.member('data')
        for beginning in 'x', 'key,value\na,', 'key,value\na,"', '{"key":"', '{"key":[':
            done = subprocess.run(['sh', '-c', '{ printf %s "$1"; tr "\\0" x </dev/zero; } | "$0" import t - -c "$2"',
                                   self.program.path, beginning, self.to.address], capture_output=True, text=True,
                                  preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (256 << 20, 256 << 20)))
            self.assertIn('does not end within 64 MiB', done.stderr)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
