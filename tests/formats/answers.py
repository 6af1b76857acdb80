#!/usr/bin/env python3
"""Checks confirmed answers beside release 1.2, and the rollback to it. `./dev upgrade` runs this.

usage: answers.py OLD NEW, which are tests/cli/fatal_commands.cpp, compiled against release 1.2 and against this build.
"""
import contextlib
import pathlib
import sys
import tempfile

from program import Member, Program, require, wait_until
from supervisor import Supervisor


class Cluster:
    def __init__(self, old, new, directory, stack):
        self.old, self.new = old, new
        self.rows = {}
        self.members = [first := stack.enter_context(Member(old, directory / 'member1'))]
        for name in ('member2', 'member3'):
            self.members[-1].wait()
            self.members.append(stack.enter_context(Member(old, directory / name, '--join', first.address)))
        self.members[-1].wait()
        wait_until('all vote', lambda: [one['voter'] for one in first.status()['members']] == [True] * 3)

    def wait(self):
        addresses = ','.join(one.address for one in self.members)
        ran = self.new.attempt('status', '--wait', '--timeout', '50s', '-c', addresses)
        require(ran.returncode in (0, 1), f'the cluster does not settle:\n{ran.stdout}{ran.stderr}')

    def check(self, what):
        """Writes through each member, and checks that each has all that was acknowledged."""
        self.wait()
        for member in self.members:
            key = f'key{len(self.rows)}'
            member.run('put', 't', key, what)
            self.rows[key] = what
        for member in self.members:
            for key, value in self.rows.items():
                found = member.http('GET', f'/tables/t/{key}')[:2]
                require(found[0] == 404 if value is None else found == (200, value),
                        f'{member.address} has {found} for {key}')
        self.members[0].run('compare')
        confirms = all(member.program is self.new for member in self.members)
        for member in self.members:
            if member.program is self.new:
                wait_until(f'confirms_answers is {confirms}', lambda: member.status()['confirms_answers'] == confirms)
        print(f'ok  {what}', flush=True)

    def roll(self, program, when):
        """Kills one member after the other, and starts it with this program."""
        for member in self.members:
            member.kill()
            member.start(program)
            member.wait()
            build = 'old' if program is self.old else 'new'
            self.check(f'{member.directory.name} is killed, and starts with the {build} build {when}')


def check_refusals(cluster):
    member = cluster.members[0]
    for words in ('skip', '4711-9f3a01c26b7c'), ('decide', member.address):
        why = cluster.new.attempt(*words, '--yes', '-c', member.address).stderr
        require('runs release 1.2' in why and 'needs 1.3' in why, f'{words[0]} is refused with: {why}')
    print('ok  skip and decide name the member that is too old', flush=True)


def main():
    old, new = map(Program, sys.argv[1:])
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        cluster = Cluster(old, new, pathlib.Path(directory), stack)
        first = cluster.members[0]
        cluster.check('three members run the old build')
        check_refusals(cluster)
        cluster.roll(new, 'for the first time')
        cluster.roll(old, 'after ordinary calls')

        cluster.roll(new, 'for the second time')
        cluster.rows['now'] = first.run('call', '--raw', '--request-id', 'now', 'read_clock', 'now')
        cluster.check('the leader has chosen between different data')
        require('read_clock' in first.status()['decision'], 'there was no decision')
        cluster.roll(old, 'after that choice')

        cluster.roll(new, 'for the third time')
        with Supervisor(cluster.members) as supervisor:
            new.attempt('call', '-c', first.address, 'crash', 'fatal')
            wait_until('a member crashes', lambda: supervisor.statuses)
            cluster.rows['fatal'] = None
            cluster.check('a command that crashes has failed')
        require('the command crash' in first.status()['decision'], 'there was no decision')
        cluster.roll(old, 'after that failure')


if __name__ == '__main__':
    main()
