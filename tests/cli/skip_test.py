#!/usr/bin/env python3
"""A way past a command that kills every member. The first argument is the program of fatal_commands.cpp."""
import json
import os
import re
import signal
import subprocess
import sys
import unittest

from program_case import Member, Program, ProgramCase, wait_until

ID = r'\d+-[0-9a-f]{12}'


def output_of_this_run(member):
    return member.log.read_bytes()[member.log_begin:].decode()


class Skip(ProgramCase):
    def cluster(self, first_program=None):
        first = self.enterContext(Member(first_program or self.program, self.files / 'first'))
        first.wait()
        members = [first, *(self.member(name, '--join', first.address) for name in ('second', 'third'))]
        self.wait_for_voters(first, 3)
        self.write(first, 'before')
        return members

    def call_beside(self, member, *words):
        """The caller waits and retries, so it may put further copies of its request into the log."""
        caller = subprocess.Popen([self.program.path, 'call', '-c', member.address, *words],
                                  env=self.program.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(caller.wait)
        self.addCleanup(caller.kill)

    def doctor(self, member):
        return json.loads(self.program.attempt('doctor', '--json', member.directory).stdout)

    def supervise(self, members, command):
        """Restarts members until a majority has called a command fatal, and has died in it once more.

        The others may never learn that its entry is committed. Returns the id of that entry, and that majority.
        """
        named = {}

        def most_have_named_it():
            for member in members:
                if member.process.poll() is None:
                    continue
                self.assertEqual(member.process.returncode, -signal.SIGSEGV)
                if found := re.search(f'have ended during the command {command} of entry .* skip ({ID}) ',
                                      output_of_this_run(member)):
                    named[member] = found[1]
                else:
                    member.start(self.program)
            return 2 * len(named) > len(members)

        wait_until('a majority names the entry', most_have_named_it)
        for member in members:
            member.kill()
        entry, = set(named.values())
        return entry, list(named)

    def start(self, members):
        for member in members:
            member.start(self.program)
        for member in members:
            member.wait()

    def check_whole(self, members, *skipped_keys):
        self.write(members[-1], f'after{len(self.keys)}')
        for member in members:
            for key in self.keys:
                self.assertEqual(member.http('GET', f'/tables/t/{key}')[:2], (200, f'value of {key}'))
            for key in skipped_keys:
                self.assertEqual(member.http('GET', f'/tables/t/{key}')[0], 404)
        members[0].run('compare')

    @staticmethod
    def identity(members):
        return [(status['cluster_id'], status['node_id']) for status in map(Member.status, members)]

    def test_the_verb_gets_a_cluster_past_a_segfault(self):
        members = self.cluster()
        identity = self.identity(members)
        members[0].run('backup', self.files / 'backup')
        self.call_beside(members[0], '--request-id', 'order', 'crash', 'fatal')
        entry, crashed = self.supervise(members, 'crash')
        index = entry.split('-')[0]
        directories = [member.directory for member in members]
        for member in crashed:
            examined = self.program.attempt('doctor', member.directory)
            self.assertEqual(examined.returncode, 1)
            self.assertRegex(examined.stdout, f'PROBLEM .* the command crash of entry {index}, .* skip {entry} ')
            self.assertFalse(self.doctor(member)['sound'])

        self.assertIn(f'its id: {entry}', self.refusal('skip', '--yes', index, *directories))
        self.assertIn('typo', self.refusal('skip', '--yes', '1' + entry, *directories))
        self.assertIn('not the data directory', self.refusal('skip', '--yes', entry, *directories, self.files))
        self.assertIn('Nothing was changed', self.refusal('skip', entry, *directories))  # nobody answers yes
        self.assertEqual(list(self.files.glob('*/skipped')), [])
        self.assertIn(f'will skip the command crash of entry {index}',
                      self.program.run('skip', '--yes', entry, *directories, directories[0]))
        self.assertIn(f'skips the entry {entry}', self.program.run('doctor', directories[0]))

        for _ in ('the first start', 'a start after a kill'):
            self.start(members)
            self.check_whole(members, 'fatal')
            for member in members:
                self.assertIn(f'entry {index} had no effect: an operator has skipped it',
                              self.refusal('call', '-c', member.address, '--request-id', 'order', 'crash', 'fatal'))
                self.assertNotIn('ended during the command crash', output_of_this_run(member))
            self.assertEqual(self.identity(members), identity)
            for member in members:
                member.kill()

        self.assertIn('it was refused', self.program.run('explain', directories[0], index))
        self.program.run('replay', directories[0], self.files / 'replayed', '--backup', self.files / 'backup')
        self.check_whole([self.member('replayed')], 'fatal')

    def test_the_option_gets_a_cluster_past_an_endless_loop(self):
        members = self.cluster()
        self.call_beside(members[0], '--request-id', 'order', 'hang', 'fatal')
        for member in members:
            entry = wait_until('the member names the command', lambda: re.search(
                f'the command hang of entry .* has been running .* skip ({ID}) ', output_of_this_run(member)))[1]
            self.assertEqual(self.doctor(member)['unfinished'],
                             {'entry': entry, 'index': int(entry.split('-')[0]), 'command': 'hang', 'ended_runs': 0})
        self.assertIn('kill -9', self.refusal('skip', '--yes', entry, members[0].directory))
        for member in members:
            member.kill()
            self.assertRegex(self.program.run('doctor', member.directory), f'WARNING .* command hang .* skip {entry} ')

        # The last one is forgotten at first. It names the entry, and hangs again.
        for member in members[:2]:
            member.options += ('--set', f'skip_entries={entry}')
        members[2].start(self.program)
        self.start(members[:2])
        wait_until('it names the entry', lambda: re.search(f'has ended during the command hang .* skip {entry} ',
                                                           output_of_this_run(members[2])))
        wait_until('it hangs again', lambda: (self.doctor(members[2])['unfinished'] or {}).get('entry') == entry)
        self.write(members[0], 'meanwhile')
        members[2].kill()
        members[2].options += ('--set', f'skip_entries={entry}')
        self.start(members[2:])
        self.check_whole(members, 'fatal')

    def test_two_timers_in_a_row_are_skipped_one_after_the_other(self):
        member = self.member('alone')
        self.write(member, 'before')
        self.call_beside(member, '--request-id', 'timers', 'crash_twice_by_timer')
        entries = set()
        for _ in range(2):
            entry, _ = self.supervise([member], 'crash')
            entries.add(entry)
            self.program.run('skip', '--yes', entry, member.directory)
            member.start(self.program)
        self.assertEqual(len(entries), 2)
        member.wait()
        self.check_whole([member], 'first', 'second')

    def test_a_member_that_has_applied_the_entry_is_noticed(self):
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        survivor, *others = members = self.cluster(repaired)
        survivor.run('call', 'crash', 'fatal')
        for member in others:
            wait_until('it crashes', lambda: member.process.poll() is not None)
        survivor.kill()
        entry = self.doctor(others[0])['unfinished']['entry']
        directories = [member.directory for member in others]
        self.assertIn(f'{survivor.directory} has already applied',
                      self.refusal('skip', '--yes', entry, *directories, survivor.directory))
        self.assertIn('has already applied', self.refusal(
            'serve', survivor.directory, '--listen', survivor.address, '--set', f'skip_entries={entry}'))
        self.assertEqual(list(self.files.glob('*/skipped')), [])

        self.program.run('skip', '--yes', entry, *directories)
        survivor.start(repaired)
        self.start(others)
        wait_until('it is repaired', lambda: 'was replaced by a copy' in output_of_this_run(survivor))
        self.assertIn('has differed from that of a majority', output_of_this_run(survivor))
        self.assertTrue((survivor.directory / 'quarantine').exists())
        survivor.wait()
        self.check_whole(members, 'fatal')

    @unittest.skipUnless(os.geteuid() == 0, 'only root can write to the directory of another user')
    def test_root_gives_the_file_to_the_owner_of_the_directory(self):
        member = self.member('owned')
        member.close()
        os.chown(member.directory, 12345, 12345)
        self.assertIn('skips it when it arrives',
                      self.program.run('skip', '--yes', '4711-9f3a01c26b7c', member.directory))
        self.assertEqual((member.directory / 'skipped').stat().st_uid, 12345)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
