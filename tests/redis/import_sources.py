#!/usr/bin/env python3
"""`flotilla import-redis` finds all data behind a cluster, a Sentinel or a URL, or else fails.

usage: import_sources.py FLOTILLA [ARGUMENT OF unittest...]
"""
import contextlib
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from member import Client, Cluster, free_ports

TOOLS = pathlib.Path(os.environ.get('XDG_CACHE_HOME') or pathlib.Path.home() / '.cache') / 'flotilla/servers'


class Sources(unittest.TestCase):
    def setUp(self):
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = self.enterContext(Cluster(sys.argv[1], self.files)).members[0].port
        self.target = self.enterContext(contextlib.closing(Client(self.port)))

    def newest(self, name):
        if not (TOOLS / name / 'bin' / name).exists():
            if not shutil.which('micromamba'):
                self.skipTest(f'it needs micromamba to install {name}')
            subprocess.run(['micromamba', 'create', '--quiet', '--yes', '--prefix', TOOLS / name, '--override-channels',
                            '--channel', 'conda-forge', name], check=True)
        return TOOLS / name / 'bin' / name

    def start(self, *lines, words=(), program='redis-server'):
        port, = free_ports(1)
        (directory := self.files / str(port)).mkdir()
        (directory / 'conf').write_text('\n'.join(['bind 127.0.0.1', f'port {port}', *lines, '']))
        server = subprocess.Popen([program, directory / 'conf', *words], cwd=directory, stdout=subprocess.DEVNULL)
        self.addCleanup(self.enterContext(server).kill)
        client = self.enterContext(contextlib.closing(Client(port)))
        client.port, client.address, client.process = port, f'127.0.0.1:{port}', server
        return client

    def copy(self, *words, status=0):
        done = subprocess.run([sys.argv[1], 'import-redis', *words, '-c', f'127.0.0.1:{self.port}'], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def check_cluster(self, program):
        buses = free_ports(2)
        shards = [self.start('cluster-enabled yes', f'cluster-port {bus}', program=program) for bus in buses]
        first, second = shards
        first.ask('CLUSTER', 'ADDSLOTSRANGE', 0, 8000)
        self.assertIn('only 8001 of its 16384 slots', self.copy(first.address, status=1))
        second.ask('CLUSTER', 'ADDSLOTSRANGE', 8001, 16383)
        first.ask('CLUSTER', 'MEET', '127.0.0.1', second.port, buses[1])
        while not all(b'cluster_state:ok' in shard.ask('CLUSTER', 'INFO') for shard in shards):
            time.sleep(0.05)
        for shard in shards:
            for n in range(30):
                shard.ask('SET', n, n)
        self.target.ask('SET', 'extra', 1)
        self.assertIn('counts 30 keys, and 30 of its keys are here', self.copy(first.address, '--delete'))
        self.assertIn('other servers were not copied', self.copy(first.address, '--only-this-server', '--delete'))
        self.assertEqual(sorted(map(int, self.target.ask('KEYS', '*'))), list(range(30)))
        second.ask('CLUSTER', 'SETSLOT', 9000, 'MIGRATING', first.ask('CLUSTER', 'MYID'))
        self.assertIn('moving slots', self.copy(first.address, status=1))
        second.process.kill()
        self.assertIn(second.address, self.copy(first.address, status=1))
        first.ask('ACL', 'SETUSER', 'default', '-cluster')
        self.assertIn('other servers were not copied', self.copy(first.address, status=1))

    def test_a_cluster_of_redis_is_copied_whole(self):
        self.check_cluster('redis-server')

    def test_a_cluster_of_valkey_is_copied_whole(self):
        self.check_cluster(self.newest('valkey-server'))

    def test_a_user_signs_in_by_a_url_or_through_a_sentinel(self):
        source = self.start()
        for command in ('SET a 1', 'SELECT 2', 'SET b 2', 'ACL SETUSER default off',
                        'ACL SETUSER app on >p@ss/w ~* +@read +select +info +function|list +cluster|nodes'):
            source.ask(*command.split())
        said = self.copy(f'redis://app:p%40ss%2Fw@{source.address}/2')
        self.assertIn('The others have keys too', said)
        self.assertNotIn('ss%2F', said)
        self.assertEqual(self.target.ask('DBSIZE'), b':0')
        sentinel = self.start(*(f'sentinel monitor {name} 127.0.0.1 {source.port} 1' for name in ('one', 'two')),
                              words=['--sentinel'])
        (self.files / 'password').write_text('p@ss/w\r\n')
        words = [sentinel.address, '--source-user', 'app', '--source-password', self.files / 'password']
        self.assertIn('--master', self.copy(*words, status=1))
        self.assertIn('and 2 of its keys are here', self.copy(*words, '--master', 'two'))

    def test_a_key_that_the_copy_has_missed_is_noticed(self):
        source = self.start()
        source.ask('SET', 'late', 1)
        run = source.ask('INFO').split(b'run_id:')[1].split()[0]
        self.target.ask('SET', f'flotilla:import:{source.address}', run + b' done')
        self.copy(source.address, '--continue')
        self.assertEqual(self.target.ask('KEYS', '*'), [b'late'])

    def growing(self, source):
        """Returns the address of a proxy for one connection, which adds a key to the source before each request."""
        listener = self.enterContext(socket.create_server(('127.0.0.1', 0)))

        def relay():
            with listener.accept()[0] as near, socket.create_connection(('127.0.0.1', source.port)) as far:
                while data := (sender := select.select([near, far], [], [])[0][0]).recv(65536):
                    if sender is near:
                        source.ask('SET', source.ask('DBSIZE'), 1)
                    (far if sender is near else near).sendall(data)
        threading.Thread(target=relay, daemon=True).start()
        return f'127.0.0.1:{listener.getsockname()[1]}'

    def test_keys_that_arrive_during_the_copy_fail_only_the_final_one(self):
        source = self.start()
        there, here = re.search(r'counts (\d+) keys, and (\d+)', self.copy(self.growing(source))).groups()
        self.assertGreater(int(there), int(here))
        self.assertIn('keeps getting new keys', self.copy(self.growing(source), '--delete', status=1))
        self.copy(source.address, '--delete')
        self.assertEqual(self.target.ask('DBSIZE'), source.ask('DBSIZE'))

    def test_what_redis_8_has_added_is_copied_or_fails_the_copy(self):
        source = self.start(program=self.newest('redis-server'))
        for command in 'XADD s 1 a 1', 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g ann STREAMS s >':
            source.ask(*command.split())
        self.assertEqual(source.ask(*'XNACK s g FAIL IDS 1 1-0'.split()), b':1')
        self.copy(source.address)
        self.assertEqual(self.target.ask('XPENDING', 's', 'g')[3], [[b'released-by-xnack', b'1']])
        self.assertEqual(self.target.ask(*'XAUTOCLAIM s g bob 3600000 0 JUSTID'.split())[1], [b'1-0'])
        self.assertEqual(source.ask(*'VADD vectors VALUES 1 1 a'.split()), b':1')
        self.assertIn('1 were left out', self.copy(source.address, status=1))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
