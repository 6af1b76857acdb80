#!/usr/bin/env python3
"""Members work with what LMDB and the system really do: uneven pages, other versions, and little address space.

usage: lmdb_test.py PROGRAM [-k PART_OF_A_NAME]
"""
import os
import resource
import signal
import struct
import subprocess
import sys
import unittest

from program_case import Member, Program, ProgramCase, free_ports, wait_until

GIB = 1 << 30


def nodes(data, page_bytes, page):
    """Yields the flags, the key and the offset of the value for each node of a leaf page."""
    base = page * page_bytes
    for place in range(16, struct.unpack_from('<H', data, base + 12)[0], 2):
        node = base + struct.unpack_from('<H', data, base + place)[0]
        flags, length = struct.unpack_from('<HH', data, node + 4)
        yield flags, bytes(data[node + 8:node + 8 + length]), node + 8 + length


def limit_to_what_it_has(pid):
    """Leaves the process room for small things only."""
    with open(f'/proc/{pid}/statm') as file:
        used = int(file.read().split()[0]) * resource.getpagesize()
    resource.prlimit(pid, resource.RLIMIT_AS, (used + (40 << 20), resource.getrlimit(resource.RLIMIT_AS)[1]))


class Lmdb(ProgramCase):
    def limit_address_space(self, limit):
        """The programs that this test starts inherit the limit."""
        before = resource.getrlimit(resource.RLIMIT_AS)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_AS, before)
        resource.setrlimit(resource.RLIMIT_AS, (limit, before[1]))

    def check_has_all(self, member):
        self.assertEqual([member.http('GET', f'/tables/t/{key}')[0] for key in self.keys], [200] * len(self.keys))

    def test_tiny_pairs_beside_large_ones_stop_no_member(self):
        first = self.member('first')
        members = [first, *(self.member(name, '--join', first.address) for name in ('second', 'third'))]
        self.wait_for_voters(first, 3)
        pairs = {key: '1' for key in 'abcdefghijklmnop'} | {f'z{n}': 'x' * 229 for n in range(10, 26)}
        pairs['z0'] = 'x' * 238
        for key, value in pairs.items():
            self.assertEqual(first.http('PUT', f'/tables/t/{key}', value)[0], 204)
        for member in members:
            member.kill()
        for member in members:
            member.start(self.program)
        for member in members:
            member.wait()
            self.assertEqual({key: member.http('GET', f'/tables/t/{key}')[1] for key in pairs}, pairs)

    def test_a_table_may_count_the_pages_of_its_values_as_lmdb_0_9_36_does(self):
        member = self.member('member')
        with member.redis() as redis:
            for number in range(300):
                redis.ask('SET', f'session:{number}', 'v', 'EXAT', '4102444800')
        member.close()
        file = member.directory / 'state/data.mdb'
        data = bytearray(file.read_bytes())
        meta = (member.directory / 'state/checkpoint').read_bytes()[29:]
        page_bytes, = struct.unpack_from('<I', meta, 40)
        tables, = struct.unpack_from('<Q', meta, 128)
        table = next(value for _, key, value in nodes(data, page_bytes, tables) if key == b'redis:d0')
        root, = struct.unpack_from('<Q', data, table + 40)
        (branches, leaves), = (struct.unpack_from('<QQ', data, value + 8)
                               for flags, _, value in nodes(data, page_bytes, root) if flags & 2)
        struct.pack_into('<QQ', data, table + 8, branches, 1 + leaves)
        file.write_bytes(data)

        self.program.run('doctor', member.directory)
        member.start(self.program)
        member.wait()
        member.run('backup', self.files / 'backup')

    def test_another_layout_of_lmdb_is_refused_without_blaming_the_data(self):
        if 'liblmdb' not in subprocess.run(['ldd', self.program.path], capture_output=True, text=True).stdout:
            self.skipTest('LMDB is part of this program')
        member = self.member('member')
        self.write(member, 'a')
        member.close()
        other = Program(self.program.path, {'LD_PRELOAD': os.environ['OTHER_LMDB']})
        refused = other.attempt('serve', member.directory, '--listen', member.address)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn('the library LMDB 1.0.1', ' '.join(refused.stderr.split()))
        self.assertNotRegex(refused.stderr, 'damaged|empty directory')
        self.assertRegex(other.attempt('doctor', member.directory).stdout, '(?s)LMDB.*a start would fail')
        member.start(self.program)
        member.wait()
        self.check_has_all(member)

    def test_an_untested_lmdb_is_used_only_if_it_behaves_like_the_tested_ones(self):
        member = self.member('member')
        self.write(member, 'a')
        member.close()
        untested = {'LD_PRELOAD': os.environ['OTHER_LMDB'], 'LMDB_VERSION': '0.9.60'}
        for flaw, cause in {'splits': 'splits pages', 'room': 'keeps changed pages'}.items():
            other = Program(self.program.path, untested | {'LMDB_FLAW': flaw})
            refused = other.attempt('serve', member.directory, '--listen', member.address)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(f'LMDB 0.9.60, which {cause} differently', ' '.join(refused.stderr.split()))
        member.start(Program(self.program.path, untested))
        member.wait()
        self.check_has_all(member)

    def test_a_start_without_enough_address_space_names_map_size(self):
        self.limit_address_space(8 * GIB)
        refusal = self.refusal('serve', self.files / 'member', '--listen', f'127.0.0.1:{free_ports(1)[0]}')
        self.assertRegex(refusal, 'too little address space.*map_size')

    def test_everything_works_if_the_address_space_has_room_for_one_map(self):
        self.limit_address_space(512 * GIB)
        first = self.member('first', '--trailing-entries', '16', '--set', 'segment_bytes=65536')
        for number in range(60):
            self.keys.append(f'k{number}')
            self.assertEqual(first.http('PUT', f'/tables/t/k{number}', 'x' * 20000)[0], 204)
        first.run('checkpoint')
        first.run('backup', self.files / 'backup')
        for _ in range(3):
            first.run('compact')
        self.program.run('doctor', first.directory)
        second = self.member('second', '--join', first.address)
        wait_until('the snapshot is logged', lambda: 'snapshot' in second.log.read_text())
        self.check_has_all(second)

    def test_a_member_without_address_space_for_a_snapshot_refuses_it_and_the_status_says_why(self):
        first = self.member('first')
        self.write(first, 'a')
        first.process.send_signal(signal.SIGSTOP)
        second = self.enterContext(Member(self.program, self.files / 'second', '--join', first.address))
        wait_until('it serves', second.serves)
        limit_to_what_it_has(second.process.pid)
        first.process.send_signal(signal.SIGCONT)
        wait_until('the status names the cause',
                   lambda: 'no address space' in self.program.attempt('status', '-c', first.address).stdout)
        self.assertNotIn('has received the snapshot', first.log.read_text())
        resource.prlimit(second.process.pid, resource.RLIMIT_AS, resource.getrlimit(resource.RLIMIT_AS))
        second.wait()
        self.check_has_all(second)

    def test_a_smaller_map_size_takes_effect_on_an_existing_directory(self):
        member = self.member('member')
        self.write(member, 'a')
        member.close()
        self.limit_address_space(16 * GIB)
        member = self.member('member', '--map-size', '1GiB')
        member.run('backup', self.files / 'backup')
        member.run('compact')
        self.write(member, 'b')
        self.program.run('doctor', member.directory)
        member.close()
        self.program.run('verify', self.files / 'backup')
        self.program.run('restore', self.files / 'backup', self.files / 'restored')
        self.program.run('replay', member.directory, self.files / 'replayed', '--backup', self.files / 'backup')
        self.check_has_all(self.member('replayed', '--map-size', '1GiB'))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
