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
        with Supervisor([crashing]) as supervisor:
            self.call_beside(survivor, 'crash', 'fatal')
            wait_until('it has crashed twice', lambda: len(supervisor.statuses) == 2)
        wait_until('it abstains', lambda: crashing.serves() and crashing.status()['abstains'])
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


class Differences(FatalCase):
    def value(self, members):
        """Returns what all members have stored."""
        self.wait_for_all(members)
        value, = {member.http('GET', '/tables/t/now')[:2] for member in members}
        self.assertEqual(value[0], 200)
        self.check_whole(members)
        return value[1]

    def differ_without_the_third(self, members):
        members[2].close()
        caller = self.call_beside(members[0], '--request-id', 'order', 'read_clock', 'now')

        def status():
            ran = self.program.attempt('status', '-c', members[0].address)
            text = ' '.join(ran.stdout.split())
            return ran.returncode == 2 and 'different writes for the command read_clock' in text and text
        self.assertIn(f'It lacks the vote of {members[2].address}', wait_until('the status names the command', status))
        self.assertNotEqual(caller.poll(), 0)
        self.assertEqual([member.status()['decision'] for member in members[:2]], ['', ''])

    def test_a_command_that_reads_a_clock_leads_to_a_decision(self):
        members = self.cluster()
        self.assertIn('nothing to decide',
                      self.refusal('decide', '-c', members[0].address, '--yes', members[1].address))
        result = members[1].run('call', '--request-id', 'order', 'read_clock', 'now')
        self.assertIn(self.value(members), result)
        self.assertRegex(self.wait_for_all(members), '- The cluster has logged a decision: .* the command read_clock')

    def test_two_voters_that_differ_wait_for_the_third(self):
        members = self.cluster()
        self.differ_without_the_third(members)
        members[2].start(self.program)
        self.value(members)
        self.assertIn('No answer was taken back', self.wait_for_all(members))

    def test_an_operator_decides_between_two_voters(self):
        first, second, third = members = self.cluster()
        self.differ_without_the_third(members)
        chosen = second.run('get', '--local', '--raw', 't', 'now')
        self.assertNotEqual(first.run('get', '--local', '--raw', 't', 'now'), chosen)
        decide = ('decide', '-c', first.address)
        self.assertIn('does not answer', self.refusal(*decide, '--yes', third.address))
        self.assertIn('not a member', self.refusal(*decide, '--yes', '127.0.0.1:1'))
        unconfirmed = self.program.attempt(*decide, second.address)  # nobody answers yes
        self.assertIn('CAN TAKE BACK ANSWERS', ' '.join(unconfirmed.stdout.split()))
        self.assertIn('Nothing was changed', unconfirmed.stderr)
        self.program.run(*decide, '--yes', second.address)
        self.write(first, 'meanwhile')
        third.start(self.program)
        self.assertEqual(self.value(members), chosen)
        self.assertIn(f'an operator has chosen the data of {second.address}', self.wait_for_all(members))

    def test_an_operator_decides_if_answers_do_not_wait(self):
        members = self.cluster('--set', 'confirm_answers=false')
        first, second, _ = members
        chosen = second.run('call', '--raw', 'read_clock', 'now')

        def advises_it():
            status = self.program.attempt('status', '-c', first.address).stdout
            return '`flotilla decide MEMBER`' in ' '.join(status.split())
        wait_until('the status advises a decision', advises_it)
        self.program.run('decide', '-c', first.address, '--yes', second.address)
        wait_until('all have that data', lambda: all(
            member.http('GET', '/tables/t/now')[:2] == (200, chosen) for member in members))
        self.assertEqual(self.value(members), chosen)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
