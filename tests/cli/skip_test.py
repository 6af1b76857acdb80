#!/usr/bin/env python3
"""Skips an entry in the directories of stopped members. The first argument is the program of fatal_commands.cpp."""
import os
import re
import signal
import sys
import unittest

from fatal_case import ID, FatalCase, output_of_this_run
from program_case import Member, Program, wait_until


class Skip(FatalCase):
    def setUp(self):
        super().setUp()
        self.program = Program(self.program.path, {'CRASH_LATE': '1'})

    def crash_once(self, members, command):
        """Kills all members after the first crash, because they give up the entry by themselves after a second.

        Returns the id of that entry, and the members that it has crashed.
        """
        def some_have_crashed():
            for member in members:
                if member.process.poll() is not None and member not in crashed:
                    self.assertEqual(member.process.returncode, -signal.SIGSEGV)
                    crashed.append(member)
            return crashed

        crashed = []
        wait_until('a member crashes', some_have_crashed)
        for member in members:
            member.kill()
        unfinished = [self.doctor(member)['unfinished'] for member in crashed]
        self.assertEqual({one['command'] for one in unfinished}, {command})
        entry, = {one['entry'] for one in unfinished}
        return entry, crashed

    def start(self, members):
        for member in members:
            member.start(self.program)
        for member in members:
            member.wait()

    @staticmethod
    def identity(members):
        return [(status['cluster_id'], status['node_id']) for status in map(Member.status, members)]

    def test_the_verb_gets_a_cluster_past_a_segfault(self):
        members = self.cluster()
        identity = self.identity(members)
        members[0].run('backup', self.files / 'backup')
        self.call_beside(members[0], '--request-id', 'order', 'crash', 'fatal')
        entry, crashed = self.crash_once(members, 'crash')
        index = entry.split('-')[0]
        directories = [member.directory for member in members]
        for member in crashed:
            self.assertRegex(self.program.run('doctor', member.directory),
                             f'WARNING .* the command crash of entry {index}.* skip {entry} ')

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
                self.assertIn(f'entry {index} had no effect: it was skipped',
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
                f'the command hang of entry .* has been running .* skip ({ID})`', output_of_this_run(member)))[1]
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
            entry, _ = self.crash_once([member], 'crash')
            entries.add(entry)
            self.program.run('skip', '--yes', entry, member.directory)
            member.start(self.program)
        self.assertEqual(len(entries), 2)
        member.wait()
        self.check_whole([member], 'first', 'second')

    def test_a_member_that_has_applied_the_entry_is_noticed(self):
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        *survivors, victim = members = self.cluster(first_program=repaired)
        survivors[1].close()
        survivors[1].start(repaired)
        self.wait_for_all(members)
        survivors[0].run('transfer', survivors[0].address)
        survivors[0].run('call', 'crash', 'fatal')
        wait_until('it crashes', lambda: victim.process.poll() is not None)
        victim.start(self.program)  # the first crash may have come before the entry was durable
        wait_until('it crashes again', lambda: victim.process.poll() is not None)
        for survivor in survivors:
            survivor.kill()
        entry = self.doctor(victim)['unfinished']['entry']
        self.assertIn(f'{survivors[0].directory} has already applied',
                      self.refusal('skip', '--yes', entry, victim.directory, survivors[0].directory))
        self.assertIn('has already applied', self.refusal(
            'serve', survivors[0].directory, '--listen', survivors[0].address, '--set', f'skip_entries={entry}'))
        self.assertEqual(list(self.files.glob('*/skipped')), [])

        self.program.run('skip', '--yes', entry, victim.directory)
        for survivor in survivors:
            survivor.start(repaired)
        self.start([victim])
        self.assertEqual(victim.http('GET', '/tables/t/fatal')[0], 200)
        self.check_whole(members)

    def test_doctor_counts_the_crashes(self):
        member = self.member('alone')
        caller = self.call_beside(member, 'crash', 'fatal')
        entry, _ = self.crash_once([member], 'crash')
        caller.kill()
        member.start(self.program)
        self.assertEqual(self.crash_once([member], 'crash')[0], entry)
        examined = self.program.attempt('doctor', member.directory)
        self.assertEqual(examined.returncode, 1)
        self.assertRegex(examined.stdout, f'PROBLEM .*2 runs .* the command crash .* skip {entry} ')
        self.assertFalse(self.doctor(member)['sound'])

    def test_directories_need_no_connection_or_token(self):
        member = self.member('alone')
        member.close()
        program = Program(self.program.path, {'FLOTILLA': member.address, 'FLOTILLA_TOKEN': 'malformed'})
        program.run('skip', '--yes', '4711-9f3a01c26b7c', member.directory)
        self.assertTrue((member.directory / 'skipped').exists())

    @unittest.skipUnless(os.geteuid() == 0, 'only root can write to the directory of another user')
    def test_root_gives_the_file_to_the_owner_of_the_directory(self):
        member = self.member('owned')
        member.close()
        os.chown(member.directory, 12345, 12345)
        self.assertIn('does not have this entry yet',
                      self.program.run('skip', '--yes', '4711-9f3a01c26b7c', member.directory))
        self.assertEqual((member.directory / 'skipped').stat().st_uid, 12345)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
