#!/usr/bin/env python3
"""Clients of three members see one server and its Sentinels.

usage: one_server.py FLOTILLA [ARGUMENT OF unittest...]
"""
import contextlib
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

from member import Client, Cluster, redis_server

CLIENTS = pathlib.Path(__file__).resolve().parent / 'clients'
with_node = unittest.skipUnless((CLIENTS / 'node_modules/redis-newest').exists(), '`./dev test` installs these')
with_predis = unittest.skipUnless(pathlib.Path('/usr/share/php/Predis').exists(), 'it needs the package php-predis')


class OneServer(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(sys.argv[1], self.enterContext(tempfile.TemporaryDirectory()), 3))
        self.leader = self.cluster.leader()
        self.followers = [member for member in self.cluster.members if member is not self.leader]

    def connect(self, member, *command):
        client = self.enterContext(contextlib.closing(Client(member.port, timeout=60)))
        if command:
            client.ask(*command)
        return client

    def freeze(self, member):
        member.process.send_signal(signal.SIGSTOP)
        self.addCleanup(member.process.send_signal, signal.SIGCONT)

    def wait_until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def down_at(self, client, kind='SENTINELS'):
        sentinels = [dict(zip(one[::2], one[1::2])) for one in client.ask('SENTINEL', kind, 'mymaster')]
        return [int(one[b'port']) for one in sentinels if b's_down' in one[b'flags']]

    def test_counts_cover_the_members_that_work(self):
        for member in self.cluster.members:
            for command in ('SUBSCRIBE', 'news'), ('PSUBSCRIBE', 'n*'), ('SSUBSCRIBE', member.port):
                self.connect(member, *command)
        client = self.connect(self.followers[0])
        self.assertEqual(client.ask('PUBSUB', 'NUMSUB', 'news', 'x', 'news')[1::2], [b':3', b':0', b':3'])
        self.assertEqual(client.ask('PUBSUB', 'CHANNELS'), [b'news'])
        self.assertEqual(client.ask('PUBSUB', 'NUMPAT'), b':1')
        self.assertEqual(len(client.ask('PUBSUB', 'SHARDCHANNELS')), 3)
        self.assertEqual(client.ask('PUBLISH', 'news', 'x'), b':6')
        for command in ['MULTI'], ['PUBLISH', 'new', 'x'], ['SPUBLISH', self.leader.port, 'x']:
            client.ask(*command)
        self.assertEqual(client.ask('EXEC'), [b':3', b':1'])
        self.freeze(self.followers[1])
        self.wait_until(lambda: self.down_at(client) == [self.followers[1].port])
        self.assertEqual(self.down_at(client, 'REPLICAS'), [self.followers[1].port])
        self.assertEqual(client.ask('PUBLISH', 'news', 'x'), b':4')
        self.followers[1].process.send_signal(signal.SIGCONT)
        self.wait_until(lambda: client.ask('PUBSUB', 'NUMSUB', 'news')[1] == b':3')

    def test_a_follower_tells_of_a_frozen_leader_under_the_name_that_the_client_knows(self):
        self.assertEqual(self.connect(self.leader).ask('SENTINEL', 'SLAVES', 'cache'), [])
        self.connect(self.leader, 'SENTINEL', 'MASTER', 'a 1 evil.test 2')
        switches, downs, application = (self.connect(self.followers[0], *command) for command in (
            ['SUBSCRIBE', '+switch-master'], ['PSUBSCRIBE', '[-+]odown'], ['PSUBSCRIBE', '*']))
        client = self.connect(self.followers[0])
        self.wait_until(lambda: len(client.ask('SENTINEL', 'MASTERS')) > 1)
        self.freeze(self.leader)
        old = f'cache 127.0.0.1 {self.leader.port}'
        self.assertIn(switches.read()[2].decode(), [f'{old} 127.0.0.1 {member.port}' for member in self.followers])
        self.assertEqual(downs.read()[2:], [b'+odown', f'master {old} #quorum 2/2'.encode()])
        client.ask('PUBLISH', 'own', 'x')
        self.assertEqual(application.read()[2], b'own')

    def test_the_invalidation_for_a_write_follows_its_reply_at_once(self):
        client = self.connect(self.followers[0])
        client.socket.sendall(b'HELLO 3\r\nCLIENT TRACKING ON\r\nPING\r\n')
        self.wait_until(lambda: client.file.readline() == b'+PONG\r\n')
        push = b'>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n'
        for commands, replies in [(b'SET k 1\r\nPING', b'+OK\r\n%s+PONG\r\n'),
                                  (b'SET k 1\r\nSET j 1', b'+OK\r\n%s+OK\r\n'),
                                  (b'SET k 1\r\nSTRLEN k\r\nSET k 2', b'+OK\r\n%s:1\r\n+OK\r\n' + push),
                                  (b'MULTI\r\nSET k 1\r\nEXEC\r\nPING',
                                   b'+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n%s+PONG\r\n')] * 50:
            client.ask('EXISTS', 'k')
            client.socket.sendall(commands + b'\r\n')
            self.assertEqual(client.file.read(len(replies % push)), replies % push)

    @unittest.skipUnless(shutil.which('redis-server'), 'it needs redis-server')
    def test_config_set_accepts_the_settings_of_redis_and_logs_once_that_one_has_no_effect(self):
        with tempfile.TemporaryDirectory() as files, redis_server(files) as port:
            settings = self.enterContext(contextlib.closing(Client(port))).ask('CONFIG', 'GET', '*')
        client = self.connect(self.leader)
        refused = [name for name, value in zip(settings[::2], settings[1::2])
                   if client.ask('CONFIG', 'SET', name, value) != b'+OK' and not name.startswith(b'tls-')]
        self.assertEqual(sorted(refused), b'bind cluster-enabled daemonize dir port replicaof slaveof'.split())
        for name in 'maxmemory', 'requirepass', 'databases', 'maxclient', 'maxclients maxmemory', '':
            self.assertRegex(client.ask('CONFIG', 'SET', name, 5), b'^-ERR')
        client.ask('CONFIG', 'SET', 'MaxClients', 5)
        self.assertEqual(client.ask('CONFIG', 'GET', 'maxclients'), [b'maxclients', b'5'])
        self.leader.kill(signal.SIGTERM)
        log = pathlib.Path(self.leader.log).read_text()
        self.assertEqual([log.count(f'SET {name} has no effect') for name in ('maxclients', 'timeout')], [1, 0])

    def test_the_timeout_disconnects_only_idle_clients(self):
        subscriber, monitor, blocked, slow_reader = (self.connect(self.leader, *command) for command in (
            ['SUBSCRIBE', 'news'], ['MONITOR'], ['PING'], ['SETRANGE', 'large', 8 << 20, 'x']))
        blocked.send(['BLPOP', 'jobs', 0])
        slow_reader.send(['GET', 'large'])
        earlier = self.connect(self.leader, 'CONFIG', 'SET', 'timeout', 3600)
        self.assertEqual(self.connect(self.leader).ask('CONFIG', 'SET', 'timeout', 1), b'+OK')
        self.assertRaises(EOFError, earlier.read)
        self.assertRaises(EOFError, self.connect(self.leader, 'PING').read)
        self.connect(self.followers[0], 'RPUSH', 'jobs', 'job').ask('PUBLISH', 'news', 'late')
        self.assertEqual(blocked.read(), [b'jobs', b'job'])
        self.assertEqual(subscriber.read()[2], b'late')
        self.assertEqual(len(slow_reader.read()), (8 << 20) + 1)
        monitor.send(['PING'])
        self.wait_until(lambda: monitor.read() == b'+PONG')

    @with_node
    def test_node_redis_reads_from_its_pool_of_replicas_also_after_one_is_killed(self):
        words = ['node', CLIENTS / 'sentinel_replicas.mjs', str(self.followers[0].port)]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as node:
            self.assertEqual(node.stdout.readline(), 'ready\n')
            for client in map(self.connect, self.followers):
                self.assertIn(b'cmdstat_get:', client.ask('INFO', 'commandstats'))
            self.followers[1].kill()
            node.communicate('killed\n')
        self.assertEqual(node.returncode, 0)

    @with_predis
    def test_predis_reads_and_writes_through_each_sentinel(self):
        for member in self.cluster.members:
            subprocess.run(['/usr/bin/php', CLIENTS / 'sentinel_predis.php', str(member.port)], check=True, timeout=120)

    def write_again(self, kind, members):
        words = ['node', CLIENTS / 'sentinel_failover.mjs', kind, *(str(member.port) for member in members)]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as node:
            self.assertEqual(node.stdout.readline(), 'ready\n')
            for client in map(self.connect, self.followers):
                self.wait_until(lambda: len(client.ask('SENTINEL', 'MASTERS')) > 1)
            self.freeze(self.leader)
            print(node.communicate('frozen\n')[0], end='')
        self.assertEqual(node.returncode, 0)

    @with_node
    def test_ioredis_and_node_redis_leave_a_frozen_leader(self):
        self.write_again('plain', [*self.followers, self.leader])

    @with_node
    def test_with_timeouts_they_also_leave_a_frozen_sentinel(self):
        self.write_again('timeouts', [self.leader, *self.followers])

    @with_node
    def test_servers_of_socket_io_on_two_members_see_each_other(self):
        subprocess.run(['node', CLIENTS / 'socket_io.mjs', *(f'redis://127.0.0.1:{m.port}' for m in self.followers)],
                       check=True, timeout=120)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
