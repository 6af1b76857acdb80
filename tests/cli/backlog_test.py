#!/usr/bin/env python3
"""A member with default options survives a backlog of 2 GiB in a cgroup of 256 MiB. See fatal_commands.cpp."""
import contextlib
import os
import sys
import unittest
from pathlib import Path

from fatal_case import FatalCase
from program_case import Program, wait_until

MIB = 1 << 20


@contextlib.contextmanager
def memory_cgroup(limit):
    """Yields the directory of a new cgroup below the one of this process."""
    own = {line.split(':')[1]: line.split(':')[2] for line in Path('/proc/self/cgroup').read_text().split()}
    parent = f'memory{own["memory"]}' if 'memory' in own else f'.{own[""]}'
    name = 'memory.limit_in_bytes' if 'memory' in own else 'memory.max'
    group = Path('/sys/fs/cgroup', parent, f'backlog{os.getpid()}')
    try:
        group.mkdir()
    except OSError as error:
        raise unittest.SkipTest(f'no memory cgroup can be made: {error}') from error
    try:
        (group / name).write_text(str(limit))
        yield group
    finally:
        group.rmdir()


class Backlog(FatalCase):
    def start_within(self, group, member, program):
        """The member inherits the cgroup, so that all of its start counts."""
        (group / 'cgroup.procs').write_text(str(os.getpid()))
        member.start(program)
        (group.parent / 'cgroup.procs').write_text(str(os.getpid()))
        wait_until('it serves', member.serves)

    def test_a_hung_member_survives_its_backlog_and_restarts_with_it(self):
        group = self.enterContext(memory_cgroup(256 * MIB))
        repaired = Program(self.program.path, {'REPAIRED': '1'})
        first, second, hung = members = self.cluster(first_program=repaired)
        second.close()
        second.start(repaired)
        self.wait_for_all(members)
        hung.close()
        self.start_within(group, hung, self.program)
        self.addCleanup(hung.kill)
        self.wait_for_all(members)
        first.run('call', 'hang', 'fatal')
        self.entry_that_hangs(hung)
        for _ in range(2048):
            self.assertEqual(first.http('PUT', '/tables/t/large', 'x' * MIB)[0], 204)
        wait_until('it has all entries', lambda: hung.status()['last_index'] >= first.status()['last_index'])
        self.assertGreater(hung.status()['log_bytes'], 2048 * MIB)
        print(f'hung with the backlog: {hung.status()["memory_bytes"] // MIB} MiB')
        for program in (self.program, repaired):
            hung.kill()
            self.start_within(group, hung, program)
            print(f'after a start: {hung.status()["memory_bytes"] // MIB} MiB')
        self.wait_for_all(members)
        self.check_whole(members)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
