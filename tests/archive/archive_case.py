"""What the tests of archives share. Their first argument is the program `flotilla`."""
import collections
import concurrent.futures
import contextlib
import json
import pathlib
import re
import shutil
import sys
import threading

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / 'tests/cli'), str(ROOT / 'tests/formats')]
from program import PATIENCE, Member, free_ports, require, wait_until  # noqa: E402, F401
from schema_case import SchemaCase, application  # noqa: E402, F401
from wire import CLIENTS, dial, frame, receive  # noqa: E402, F401

QUICK = ('--set', 'journal_interval=10ms')
Position = collections.namedtuple('Position', 'index digest')


class ListedMember(Member):
    """A member with an archive of its own. Its port is known before it starts, so that the others can list it."""

    def __init__(self, program, directory, port, ports, *options):
        self.directory = directory
        self.archive = directory.with_suffix('.archive')
        self.log = directory.with_suffix('.log')
        self.port = port
        self.address = f'127.0.0.1:{port}'
        self.cluster = ','.join(f'127.0.0.1:{one}' for one in ports)
        self.options = ('--cluster', self.cluster, '--journal', self.archive, *options)
        self.start(program)


@contextlib.contextmanager
def repeating(step):
    """Calls the function again and again in another thread. Its exception is raised at the end of the block."""
    stop = threading.Event()

    def repeat():
        while not stop.wait(0.005):
            step()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
            running.result()


def archived(member, index=None):
    """Waits until the archive has a backup, and this entry or else all applied ones. Returns its last entry."""
    index = index or member.status()['applied_index']

    def reached():
        journal = member.status()['journal']
        return journal and journal['first_index'] and journal['last_index'] >= index and journal['last_index']
    return wait_until(f'the archive of {member.address} has entry {index}', reached)


class ArchiveCase(SchemaCase):
    def cluster(self, program, names, *options, kind=ListedMember):
        ports = free_ports(len(names))
        members = [self.enterContext(kind(program, self.files / name, port, ports, *options))
                   for name, port in zip(names, ports)]
        for member in members:
            member.wait()
            self.wait_for_voters(member, len(names))
            archived(member)
        return members

    def merge(self, *archives):
        """Returns a new directory with copies of the archives."""
        merged = self.vacant('merged')
        for archive in archives:
            shutil.copytree(archive, merged, dirs_exist_ok=True)
        return merged

    def vacant(self, name):
        if (self.files / name).exists():
            shutil.rmtree(self.files / name)
        return self.files / name

    def restore(self, archive, *words, name='restored'):
        return self.position_in(self.program.run('restore', archive, self.vacant(name), *words))

    def position_in(self, output):
        found = re.search(r'after entry (\d+) of .* with the digest (\w{16})', ' '.join(output.split()))
        self.assertTrue(found, output)
        return Position(int(found[1]), int(found[2], 16))

    def only_span(self, archive):
        """Returns what an archive restores, which must be sound and have no gap."""
        cluster, = json.loads(self.program.run('verify', archive, '--json'))['clusters']
        self.assertEqual(len(cluster['spans']), 1, cluster)
        return cluster['spans'][0]

    def rows(self, member, table='t'):
        return {row['key']: row['value'] for row in map(json.loads, self.ask(member, 'export', table).splitlines())}
