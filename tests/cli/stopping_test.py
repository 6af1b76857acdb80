#!/usr/bin/env python3
"""When a member may stop, and what it tells a service manager.

usage: stopping_test.py FLOTILLA
"""
import concurrent.futures
import socket
import subprocess
import sys
import unittest

from program_case import Member, Program, ProgramCase, free_ports, wait_until


class Stopping(ProgramCase):
    def cluster(self, count: int) -> list[Member]:
        members = [self.member('member0')]
        members += [self.member(f'member{number}', '--join', members[0].address) for number in range(1, count)]
        self.wait_for_voters(members[0], count)
        members[0].run('status', '--wait')
        return members

    def ask(self, member: Member, *words: str) -> subprocess.CompletedProcess[str]:
        return self.program.attempt('may-stop', '-c', member.address, *words)

    def ask_at_once(self, members: list[Member], *words: str) -> list[int]:
        with concurrent.futures.ThreadPoolExecutor(len(members)) as pool:
            return sorted(pool.map(lambda member: self.ask(member, *words).returncode, members))

    def test_a_member_stays_while_another_one_is_down(self) -> None:
        first, second, third = self.cluster(3)
        learner = self.member('learner', '--join', first.address, '--learner')
        third.kill()
        refused = self.ask(second, '--timeout', '1')
        self.assertEqual(refused.returncode, 3)
        self.assertIn(f'{third.address} does not answer', ' '.join(refused.stderr.split()))
        self.assertEqual((second.status()['waits_to_stop'], second.http('GET', '/readyz')[0]), (False, 200))
        self.assertIn('no voter', learner.run('may-stop'))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.ask, second)
            wait_until('it waits', lambda: second.status()['waits_to_stop'])
            self.assertFalse(waiting.done())
            third.start(self.program)
            self.assertEqual(waiting.result().returncode, 0)
        self.assertEqual([one.http('GET', '/readyz')[0] for one in (first, second, third)], [200, 503, 200])

    def test_of_two_that_ask_at_once_only_one_may_stop(self) -> None:
        members = self.cluster(3)
        for _ in range(3):
            self.assertEqual(self.ask_at_once(members[1:], '--timeout', '5'), [0, 3])
            chosen, = (member for member in members if member.status()['not_ready'])
            chosen.close()
            chosen.start(self.program)
            members[0].run('status', '--wait')

    def test_nothing_waits_in_vain(self) -> None:
        members = self.cluster(3)
        self.assertEqual(self.ask_at_once(members), [0, 0, 0])
        for member in members[1:]:
            member.kill()
        self.assertIn('the majority is lost already', members[0].run('may-stop'))
        self.assertIn('may stop', self.member('alone').run('may-stop'))

    def test_shrinking_leaves_out_no_voter_and_needs_none_to_run(self) -> None:
        first, second, third = self.cluster(3)
        self.member('learner', '--join', first.address, '--learner')
        third.kill()
        two = f'{first.address},{second.address}'
        self.assertIn(f'these voters: {third.address}.', self.refusal('may-stop', '-c', two, '--all-except', two))
        first.run('may-stop', '--all-except', f'{two},{third.address}')
        self.assertIn('not known', self.ask(third, '--all-except', two).stderr)

    def test_a_service_manager_learns_when_the_start_is_over(self) -> None:
        def start(name: str, *options: str, port: int | None = None) -> tuple[Member, socket.socket]:
            manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
            manager.bind(str(self.files / f'{name}.socket'))
            manager.settimeout(60)
            program = Program(self.program.path, {'NOTIFY_SOCKET': manager.getsockname()})
            return self.enterContext(Member(program, self.files / name, *options, port=port)), manager

        def until_started(manager: socket.socket) -> list[str]:
            messages = [manager.recv(4096).decode()]
            return messages if messages[0].startswith('READY=1\n') else messages + until_started(manager)
        ports = free_ports(2)
        listed = ','.join(f'127.0.0.1:{port}' for port in ports)
        _, lonely = start('first', '--cluster', listed, port=ports[0])
        messages = until_started(lonely)
        self.assertRegex(messages[0], '^STATUS=Not ready')
        self.assertRegex(messages[-1], 'STATUS=Not ready')
        second, manager = start('second', '--cluster', listed, port=ports[1])
        self.assertEqual(until_started(manager)[-1], 'READY=1\nSTATUS=Ready')
        self.assertEqual(second.http('GET', '/readyz')[0], 200)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
