#!/usr/bin/env python3
"""A running cluster gets past commands that crash, hang or read a clock. See fatal_commands.cpp."""
import http.client
import os
import signal
import sys
import time
import unittest

from fatal_case import FatalCase
from program_case import Program, wait_until
from supervisor import Supervisor


def answer(member, method, path, body=''):
    """Returns the HTTP status, or None if the member is down."""
    try:
        return member.http(method, path, body)[0]
    except (OSError, http.client.HTTPException):
        return None


class Crashes(FatalCase):
    def crash(self, members, *call):
        """Returns once the cluster answers again."""
        with Supervisor(members) as supervisor:
            begun = time.monotonic()
            caller = self.call_beside(members[0], '--request-id', 'order', *call)
            wait_until('a member crashes', lambda: supervisor.statuses)
            wait_until('a call succeeds', lambda: answer(members[0], 'PUT', '/tables/t/again', 'yes') == 204)
            print(f'With {len(members)} member(s), calls succeed {time.monotonic() - begun:.1f} s after {call[0]}')
            self.assertIn('- The cluster has logged a decision: the command crash of', self.wait_for_all(members))
        caller.kill()
        self.assertIn(-signal.SIGSEGV, supervisor.statuses)
        self.check_whole(members, 'fatal')

    def check_refused_until_a_new_build(self, members):
        self.assertIn('it has crashed or hung the members',
                      self.refusal('call', '-c', members[-1].address, '--request-id', 'order', 'crash', 'fatal'))
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        for member in members:
            self.assertIn('same arguments have crashed', self.refusal('call', '-c', member.address, 'crash', 'fatal'))
            member.close()
            member.options += ('--set', 'build_id=repaired')
            member.start(repaired)
            member.wait()
            self.wait_for_all(members)
        members[0].run('call', 'crash', 'fatal')
        self.assertEqual(members[-1].http('GET', '/tables/t/fatal')[:2], (200, 'written'))

    def test_three_members_get_past_a_crash_and_refuse_its_input(self):
        members = self.cluster()
        self.crash(members, 'crash', 'fatal')
        members[1].run('call', 'crash_by_timer', 'fatal')
        wait_until('the timer has fired', lambda: answer(members[0], 'GET', '/tables/t/after%20the%20timer') == 200)
        self.check_whole(members, 'fatal')
        self.assertIn('flotilla_recent_decision 1', members[0].http('GET', '/metrics')[1])
        self.check_refused_until_a_new_build(members)

    def test_one_member_gets_past_a_crash_and_refuses_its_input(self):
        members = [self.member('alone')]
        self.write(members[0], 'before')
        self.crash(members, 'crash', 'fatal')
        self.check_refused_until_a_new_build(members)

    def test_a_timer_that_crashes_fails_too(self):
        members = self.cluster()
        self.crash(members, 'crash_by_timer', 'fatal')
        self.assertIn('same arguments have crashed', self.refusal('call', '-c', members[0].address, 'crash', 'fatal'))

    def test_a_member_that_abstains_is_not_ready(self):
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        survivor, crashing, absent = members = self.cluster(first_program=repaired)
        absent.close()

        def abstains():
            try:
                return crashing.status().get('abstains')
            except (ConnectionError, ValueError):  # it is down, or still opens
                return False

        # If this member leads, its first crash takes the entry with it, and the call gets another one.
        with Supervisor([crashing]) as supervisor:
            self.call_beside(survivor, 'crash', 'fatal')
            wait_until('it abstains', abstains)
        self.assertGreaterEqual(len(supervisor.statuses), 2)
        self.assertIn('settled an entry', crashing.status()['not_ready'])
        self.assertEqual(answer(crashing, 'GET', '/readyz'), 503)
        absent.start(repaired)
        absent.wait()
        self.wait_for_all(members)
        self.assertEqual(crashing.http('GET', '/tables/t/fatal')[:2], (200, 'written'))


class Hangs(FatalCase):
    def skip_hang(self, members):
        self.call_beside(members[0], '--request-id', 'order', 'hang', 'fatal')
        entry, = {self.entry_that_hangs(member) for member in members}
        skip = ('skip', '-c', members[-1].address)
        self.assertIn('typo', self.refusal(*skip, '--yes', '1' + entry))
        self.assertIn('has not committed', self.refusal(*skip, '--yes', '4711-9f3a01c26b7c'))
        self.assertIn('Nothing was changed', self.refusal(*skip, entry))  # nobody answers yes
        with Supervisor(members) as supervisor:
            self.assertIn('The cluster is past entry', self.program.run(*skip, '--yes', entry))
            self.assertIn('the command hang of entry', self.wait_for_all(members))
        self.assertEqual(supervisor.statuses, [os.EX_TEMPFAIL] * len(members))
        self.check_whole(members, 'fatal')
        self.assertIn('it was skipped',
                      self.refusal('call', '-c', members[0].address, '--request-id', 'order', 'hang', 'fatal'))
        self.assertIn('already applied', self.refusal(*skip, '--yes', entry))

    def test_one_skip_cures_three_members(self):
        self.skip_hang(self.cluster())

    def test_one_skip_cures_one_member(self):
        self.skip_hang([self.member('alone')])

    def test_a_member_that_hangs_again_in_its_start_can_be_skipped(self):
        member = self.member('alone')
        self.write(member, 'before')
        self.call_beside(member, 'hang', 'fatal')
        entry = self.entry_that_hangs(member)
        member.kill()
        member.start(self.program)
        status = ('status', '--json', '-c', member.address)
        wait_until('the status names the entry', lambda: f'"{entry}"' in self.program.attempt(*status).stdout)
        with Supervisor([member]):
            self.assertIn('The cluster is past entry', self.program.run('skip', '-c', member.address, '--yes', entry))
            self.wait_for_all([member])
        self.check_whole([member], 'fatal')

    def test_a_skip_returns_although_the_next_call_hangs_too(self):
        members = self.cluster()
        self.call_beside(members[0], 'hang', 'first')
        entry = self.entry_that_hangs(members[0])
        last = members[0].status()['last_index']
        self.call_beside(members[0], 'hang', 'second')
        wait_until('both are logged', lambda: members[0].status()['commit_index'] > last)
        with Supervisor(members):
            self.assertIn('The cluster is past entry', members[0].run('skip', '--yes', entry))
        for member in members:
            member.kill()

    def test_a_member_says_why_it_cannot_close(self):
        member = self.member('alone')
        self.call_beside(member, 'hang', 'fatal')
        entry = wait_until('the status names the entry', lambda: member.status()['slow_entry'])
        member.process.terminate()
        wait_until('the log says so', lambda: 'cannot close until the command hang returns' in member.log.read_text())
        self.assertIn(f'flotilla skip {entry}', member.log.read_text())
        member.kill()

    def test_clients_leave_a_hung_member(self):
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        hung, *healthy = members = self.cluster()
        for member in healthy:
            member.close()
            member.start(repaired)
            self.wait_for_all(members)
        healthy[0].run('call', 'hang', 'fatal')
        wait_until('it names the command', lambda: 'the command hang has not returned' in hung.status()['obstacle'])
        self.program.run('put', '-c', ','.join(member.address for member in members), 't', 'key', 'value')
        wait_until('another member leads', lambda: hung.status()['role'] == 'follower')
        hung.kill()

    def test_an_operator_suspends_and_resumes_a_command(self):
        member = self.member('alone')
        self.assertIn('is not a command', self.refusal('suspend', '-c', member.address, 'hnag'))
        member.run('suspend', 'slow')
        self.assertIn('it was suspended', self.refusal('call', '-c', member.address, 'slow', 'key'))
        wait_until('the status says so', lambda: member.status()['suspended_commands'])
        self.assertIn('`flotilla resume slow` ends that', self.wait_for_all([member]))
        member.run('resume', 'slow')
        member.run('call', 'slow', 'key')


class Differences(FatalCase):
    def check_clock_fails(self, members):
        refusal = self.refusal('call', '-c', members[-1].address, '--request-id', 'order', 'read_clock', 'now')
        self.assertIn('read_clock', refusal)
        for member in members:
            self.assertEqual(member.http('GET', '/tables/t/now')[0], 404)

    def check_no_snapshots(self, members):
        self.assertEqual([member.status()['snapshots_installed'] for member in members], self.snapshots)

    def cluster(self, *options, first_program=None):
        members = super().cluster(*options, first_program=first_program)
        self.snapshots = [member.status()['snapshots_installed'] for member in members]
        return members

    def test_a_command_that_reads_a_clock_fails(self):
        members = self.cluster()
        self.check_clock_fails(members)
        self.assertIn('The command read_clock does not compute the same on all members. 1 call has failed',
                      self.wait_for_all(members))
        self.assertIn('flotilla_disputed_calls_total{command="read_clock"} 1', members[0].http('GET', '/metrics')[1])
        self.check_whole(members, 'now')
        self.check_no_snapshots(members)

    def test_two_voters_that_differ_go_on_without_the_third(self):
        first, second, third = members = self.cluster()
        third.close()
        self.check_clock_fails([first, second])
        self.write(first, 'meanwhile')
        third.start(self.program)
        self.wait_for_all(members)
        self.check_whole(members, 'now')

    def test_an_outvoted_member_takes_the_writes_of_the_majority_and_is_named_until_a_new_build(self):
        west = Program(self.program.path, {'WEST': '1'})
        outvoted, second, third = members = self.cluster(first_program=west)
        self.assertEqual(outvoted.run('call', '--raw', 'read_zone', 'zone'), 'east')
        self.assertEqual(outvoted.run('get', '--local', '--raw', 't', 'zone'), 'east')
        self.check_whole(members)
        self.check_no_snapshots(members)

        outvoted.close()
        outvoted.start(west)
        outvoted.wait()
        self.assertEqual(outvoted.status()['differing_commands'],
                         [{'command': 'read_zone', 'outvoted': 1, 'failed': 0}])
        self.assertIn('flotilla_outvoted_calls_total{command="read_zone"} 1', outvoted.http('GET', '/metrics')[1])
        self.assertIn(f'The majority has outvoted {outvoted.address} in 1 call.', self.wait_for_all([second]))

        third.close()
        third.options += ('--set', 'build_id=repaired')
        third.start(self.program)
        third.wait()
        wait_until('the list is cleared', lambda: not outvoted.status()['differing_commands'])
        self.assertNotIn('read_zone', self.wait_for_all(members))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
