#!/usr/bin/env python3
"""Records sets/0.1.0.tar.xz. ../README.md describes it.

usage: record.py SOURCES LIBRARY [FILE | --api-0]

SOURCES is a checkout of commit 4d5f31a, and LIBRARY the libflotilla.a that was built from it. With --api-0, they are
those of release 1.3.0, and this records api_0.tar.xz.
"""
import contextlib
import pathlib
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
PATIENCE_SECONDS = 60
OUTCOME_UNKNOWN, SESSION_FULL = 20, 42


class Member:
    def __init__(self, *words):
        self.process = subprocess.Popen([work / 'member', *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True)
        running.callback(self.kill)

    def ask(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().split()
        assert answer not in ([], ['failed']), words
        return answer

    def call(self, *words, times=1, milliseconds=30_000):
        return [int(code) for code in self.ask('call', times, milliseconds, *words)]

    def __getitem__(self, field):
        return int(dict(word.split('=') for word in self.ask('status'))[field])

    def close(self):
        self.process.communicate()
        assert self.process.returncode == 0

    def kill(self):
        self.process.kill()
        self.process.wait()


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def free_address():
    with socket.create_server(('127.0.0.1', 0)) as server:
        return f'127.0.0.1:{server.getsockname()[1]}'


def workload(member, name):
    """Calls each standard command, and each one of commands.hpp whose data is small."""
    for table in ('plain', 'redis:mine'):
        for step in (f'put {name} 1', f'put_if_absent {name}.2 2', f'cas {name} 1 3', f'cas {name}.3 4',
                     f'compare_and_swap {name}.3 4 5', f'compare_and_swap {name}.3 4 6', f'put {name}.4 7',
                     f'compare_and_remove {name}.4 7', f'put {name}.5 8', f'remove {name}.5'):
            command, *words = step.split()
            assert member.call(command, table, *words) == [0]
    for words in (['noop'], ['put', 'long', name, name * 3000], ['draw', name], ['draw@2', name]):
        assert member.call(*words, times=2) == [0, 0]
    for how in ('error', 'throw', 'misuse'):
        assert member.call('refuse', how) != [0]


def fill(member):
    """Writes enough for the next checkpoint to trim the log."""
    for _ in range(300):
        assert member.call('draw', 'filler') == [0]


def record_alone():
    member = Member(out / 'closed')
    fill(member)
    workload(member, 'first')
    member.close()
    member = Member(out / 'closed')
    workload(member, 'second')
    member.ask('contents', out / 'closed.txt')
    member.close()

    shutil.copytree(out / 'closed', out / 'killed', symlinks=True)
    member = Member(out / 'killed')
    checkpoint = member['applied']
    workload(member, 'third')
    assert member.call('busy') == [0]
    assert {0, SESSION_FULL} == set(member.call('large', times=8))
    workload(member, 'fourth')
    member.ask('contents', out / 'killed.txt')
    assert member['checkpoint'] <= checkpoint
    member.kill()

    with socket.create_server(('127.0.0.1', 0)) as silent:
        member = Member(out / 'joining', free_address(), f'127.0.0.1:{silent.getsockname()[1]}')
        assert member['stable'] == 0
        member.close()


def record_cluster():
    addresses = {name: free_address() for name in ('leader', 'behind', 'installed', 'removed')}
    (out / 'addresses.txt').write_text(''.join(f'{name} {address}\n' for name, address in addresses.items()))

    def start(name, directory=out):
        return Member(directory / name, addresses[name], *([addresses['leader']] if name != 'leader' else []))

    leader = start('leader')
    fill(leader)
    leader.close()
    leader = start('leader')
    workload(leader, 'first')
    assert leader['first'] > 1
    behind, removed, installed = (start(name) for name in ('behind', 'removed', 'installed'))
    wait_until(lambda: leader['voters'] == 4)
    assert installed['installed'] == 1
    workload(behind, 'second')
    leader.ask('remove', removed['id'])
    removed.kill()
    shutil.rmtree(out / 'removed')
    workload(installed, 'third')
    behind.close()
    workload(installed, 'fourth')
    assert leader['leads']
    installed.kill()
    committed = leader['applied']
    assert leader.call('draw', 'uncommitted', times=2, milliseconds=200) == [OUTCOME_UNKNOWN] * 2
    assert leader['stable'] == committed + 2
    leader.kill()

    # Whether the last two entries take effect depends on the members that start first.
    for other in ('leader', 'installed'):
        for name in ('behind', other):
            shutil.copytree(out / name, work / other / name, symlinks=True)
        members = [start(name, work / other) for name in ('behind', other)]
        members[0].ask('contents', out / f'behind_and_{other}.txt')
        for member in members:
            member.close()


def record_api_0():
    """The entries of this program have no mark, but follow the rules of 0.1.0."""
    member = Member(out / 'api_0')
    workload(member, 'first')
    assert member.call('busy') == [0]
    assert {0, SESSION_FULL} == set(member.call('large', times=8))
    workload(member, 'second')
    member.ask('contents', out / 'api_0.txt')
    assert member['checkpoint'] < 10
    member.kill()


def compile_with_0_1(name):
    libraries = subprocess.check_output(['pkg-config', '--libs', 'fmt', 'lmdb', 'libxxhash', 'openssl'],
                                        text=True).split()
    subprocess.check_call(['c++', '-std=c++20', '-Wall', '-Werror', '-DFLOTILLA_API=0', f'-I{sources}/include',
                           f'-I{sources}/lib', HERE / f'{name}.cpp', library, *libraries, '-pthread', '-o',
                           work / name])


def anonymous(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ''
    return entry


if len(sys.argv) < 3:
    sys.exit(__doc__)
sources, library = sys.argv[1:3]
with tempfile.TemporaryDirectory() as temporary, contextlib.ExitStack() as running:
    work = pathlib.Path(temporary)
    out = work / 'set'
    out.mkdir()
    compile_with_0_1('member')
    if sys.argv[3:] == ['--api-0']:
        file = HERE / 'api_0.tar.xz'
        record_api_0()
    else:
        file = sys.argv[3] if sys.argv[3:] else HERE.parent / 'sets/0.1.0.tar.xz'
        record_alone()
        record_cluster()
    with tarfile.open(file, 'x:xz') as archive:
        for path in sorted(out.iterdir()):
            archive.add(path, path.name, filter=anonymous)
