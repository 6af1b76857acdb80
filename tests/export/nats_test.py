#!/usr/bin/env python3
"""Feeds a real nats-server. Arguments: the programs flotilla, declared_tables and to_nats."""
import base64
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading
import unittest
import urllib.parse

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ('cli', 'formats')]
from program import PATIENCE, free_ports, wait_until  # noqa: E402
from schema_case import SchemaCase, application  # noqa: E402

SERVER = shutil.which('nats-server', path=os.environ['PATH'] + ':/usr/sbin')


class ExportCase(SchemaCase):
    """A cluster, its writers and an exporter. postgres_test.py uses it too."""

    def form(self, count, version=''):
        self.members = []
        for number in range(count):
            joins = ['--join', self.members[0].address] if number else []
            self.members.append(self.serve(application(version), f'member{number}', *joins,
                                           '--journal', self.files / f'journal{number}'))
        self.wait_for_voters(self.members[0], count)
        self.addresses = [member.address for member in self.members]
        self.requests = itertools.count()
        self.migrate()

    def migrate(self):
        wait_until('migrated', lambda: self.program.attempt('migrate', '-c', self.addresses[0]).returncode == 0)

    def request(self, method, path, body=''):
        """Takes effect once, whichever members are down."""
        headers = [f'Idempotency-Key:{next(self.requests)}'] if path.startswith('/commands') else []

        def attempt():
            for member in self.members:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    if (answer := member.http(method, path, body, *headers))[0] not in (503, 504):
                        return answer
        status, text, _ = wait_until(f'{path} is answered', attempt)
        self.assertLess(status, 300, text)
        return json.loads(text.encode('latin-1') or 'null')

    def command(self, name, *arguments):
        self.request('POST', f'/commands/{name}', json.dumps(arguments))

    def spawn(self, words, **options):
        process = self.enterContext(subprocess.Popen(words, **options))
        self.addCleanup(process.kill)
        return process

    def export(self, *words, token=''):
        with open(self.files / 'exporter.log', 'w') as log:
            self.exporter = self.spawn([sys.argv[3], *words], stderr=log,
                                       env={**self.program.environment, 'FLOTILLA_TOKEN': token, 'no_proxy': '*'})

    def said(self):
        return (self.files / 'exporter.log').read_text()

    def exports_until(self, what, condition):
        wait_until(what, lambda: self.assertIsNone(self.exporter.poll(), self.said()) or condition())

    def fails_with(self, pattern):
        self.assertEqual(self.exporter.wait(PATIENCE), 1)
        self.assertRegex(self.said(), pattern)

    def kill_exporter(self):
        self.exporter.kill()
        self.assertEqual(self.exporter.wait(), -9, self.said())

    @contextlib.contextmanager
    def leader_killed(self):
        leader = wait_until('one leads', lambda: [one for one in self.members if one.status()['role'] == 'leader'])[0]
        leader.kill()
        yield
        leader.start(leader.program)
        leader.wait()

    @contextlib.contextmanager
    def writers(self, write):
        """Two threads call write(writer, number). Yields how many calls each has completed."""
        stop, counts = threading.Event(), [0, 0]

        def work(writer):
            while not stop.wait(0.02):
                write(writer, counts[writer])
                counts[writer] += 1
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = pool.map(work, range(2))
            try:
                yield counts
            finally:
                stop.set()
                list(results)


class Nats(ExportCase):
    def setUp(self):
        super().setUp()
        self.port, = free_ports(1)

    def start_server(self, payload_max=1 << 20):
        config, log = self.files / 'nats.conf', self.files / 'nats.log'
        config.write_text(f'listen: "127.0.0.1:{self.port}"\nmax_payload: {payload_max}\n')
        with open(log, 'w') as output:
            self.server = self.spawn([SERVER, '-c', config, '-js', '-sd', self.files], stderr=output)
        wait_until('NATS is ready', lambda: 'Server is ready' in log.read_text())
        connection = self.enterContext(socket.create_connection(('127.0.0.1', self.port), PATIENCE))
        self.nats = self.enterContext(connection.makefile('rwb'))
        self.nats.write(b'CONNECT {"verbose":false}\r\nSUB answers 1\r\n')

    def stop_server(self):
        self.server.terminate()
        self.server.wait(PATIENCE)

    def stream(self, verb, **body):
        text = json.dumps(body)
        self.nats.write(f'PONG\r\nPUB $JS.API.STREAM.{verb}.shop answers {len(text)}\r\n{text}\r\n'.encode())
        self.nats.flush()
        head = next(line for line in self.nats if line.startswith(b'MSG'))
        return json.loads(self.nats.read(int(head.split()[-1]) + 2))

    def configure(self, verb, **limits):
        """The long window keeps a slow machine from causing repetitions."""
        answer = self.stream(verb, name='shop', subjects=['shop.>'], duplicate_window=3600 * 10**9, **limits)
        self.assertNotIn('error', answer)

    def stored(self):
        return self.stream('INFO').get('state', {}).get('messages', 0)

    def begin(self, members, **server):
        self.start_server(**server)
        self.form(members)
        for name in 'feed', 'witness':
            self.request('PUT', f'/consumers/{name}')

    def start_exporter(self):
        self.export('feed', f'nats://127.0.0.1:{self.port}', 'shop', *self.addresses)

    def compare(self):
        """The stream must have the events of a second consumer, in order and once. Returns them and the subjects."""
        self.command('put', 'end', 'end', '')
        expected = [json.loads(line) for line in self.ask(self.members[0], 'follow', 'witness', '--once')
                    .encode('latin-1').splitlines()]
        self.exports_until('all is acknowledged',
                           lambda: self.request('GET', '/consumers')[0]['index'] >= expected[-1]['index'])
        self.assertEqual(self.stored(), len(expected))
        subjects = []
        for number, event in enumerate(expected, 1):
            message = self.stream('MSG.GET', seq=number)['message']
            self.assertEqual(json.loads(base64.b64decode(message['data'])), event)
            self.assertIn(f'Nats-Msg-Id: {event["id"]}\r\n', base64.b64decode(message['hdrs']).decode())
            subjects.append(message['subject'])
        return expected, subjects

    def test_no_event_is_missing_after_kills_of_leaders_and_the_exporter(self):
        self.begin(3)
        self.configure('CREATE')
        self.start_exporter()
        with self.writers(lambda writer, number: self.command('put', f'writer{writer}', str(number), '')) as counts:
            for turn in range(3):
                with self.leader_killed():
                    # A long command lets the kill fall into the middle of a page.
                    steps = [{'op': 'put', 'table': f'long{turn}', 'key': str(key), 'value': ''} for key in range(400)]
                    self.request('POST', '/batch', json.dumps(steps))
                    self.exports_until('the page has begun', lambda: 'message' in self.stream(
                        'MSG.GET', last_by_subj=f'shop.table.long{turn}'))
                    self.kill_exporter()
                    self.start_exporter()
        events, _ = self.compare()
        for writer, count in enumerate(counts):
            self.assertGreater(count, 0)
            self.assertEqual([int(one['key']) for one in events if one['table'] == f'writer{writer}'], [*range(count)])

    def test_no_event_overtakes_one_that_nats_refuses(self):
        self.begin(1, payload_max=4096)
        self.configure('CREATE', max_msg_size=2000)
        # One of these exceeds max_payload only with its header.
        for size in 1, 3000, 2, *range(3800, 4100, 20), 3:
            self.command('put', 't', 'key', 'x' * size)
        self.start_exporter()
        self.fails_with('could not store the event.*exceeds')
        self.assertEqual(self.stored(), 1)
        self.configure('UPDATE')
        self.start_exporter()
        self.fails_with(r'shop.table.t has (39|40)\d\d bytes.*max_payload')
        self.stop_server()
        self.start_server()
        self.start_exporter()
        self.exports_until('all is stored', lambda: self.stored() == 19)
        self.stop_server()
        self.command('put', 't', 'key', 'while NATS is down')
        self.exports_until('the exporter has noticed', lambda: 'Trying shop.table.t again' in self.said())
        self.start_server()
        self.compare()

    def export_all(self, *keys):
        self.request('PUT', '/consumers/latest')
        for key in keys:
            self.command('put', 't', key, '')
        # The exporter may still be creating the stream, so this asks NATS only after the acknowledgement.
        end = json.loads(self.ask(self.members[0], 'follow', 'latest', '--once').splitlines()[-1])['index']
        self.exports_until('all is acknowledged', lambda: self.request('GET', '/consumers')[0]['index'] >= end)
        message = self.stream('MSG.GET', last_by_subj='shop.table.t')['message']
        self.assertEqual(json.loads(base64.b64decode(message['data']))['key'], keys[-1])

    def test_a_restart_resumes_from_the_stream_even_if_that_is_an_older_copy(self):
        self.begin(1)
        self.start_exporter()
        self.export_all('first')
        self.stop_server()
        shutil.copytree(self.files / 'jetstream', self.files / 'copy')
        self.start_server()
        self.export_all('second', 'third')
        self.stop_server()
        shutil.rmtree(self.files / 'jetstream')
        (self.files / 'copy').rename(self.files / 'jetstream')
        self.start_server()
        self.command('put', 't', 'fourth', '')
        self.fails_with('has lost events')
        self.start_exporter()
        self.compare()

    def test_a_deleted_stream_is_noticed(self):
        self.begin(1)
        self.start_exporter()
        self.export_all('first', 'second')
        self.stream('DELETE')
        self.command('put', 't', 'third', '')
        self.fails_with('has lost events')
        self.start_exporter()
        self.fails_with('has lost events')
        self.export('--anew', 'feed', f'nats://127.0.0.1:{self.port}', 'shop', *self.addresses)
        self.export_all('fourth')

    def test_a_restore_is_noticed(self):
        self.begin(1)
        old, = self.members
        old.run('backup', self.files / 'backup')
        self.start_exporter()
        self.export_all('mistake')
        self.kill_exporter()
        old.close()
        self.program.run('restore', self.files / 'backup', self.files / 'new')
        self.members = [self.serve(application(''), 'new', '--journal', self.files / 'journal0')]
        self.addresses = [self.members[0].address]
        self.command('put', 't', 'later', '')
        self.start_exporter()
        self.fails_with('the database was restored')
        self.members[0].run('consumer', 'reset', 'feed')
        self.start_exporter()
        self.fails_with('(?s)cluster.*Rebuild it')
        self.stream('DELETE')
        self.export('--anew', 'feed', f'nats://127.0.0.1:{self.port}', 'shop', *self.addresses)
        self.export_all('last')

    def test_any_name_gives_a_subject_in_a_new_stream(self):
        self.begin(1)
        names = {b'a.b c': 'a%2Eb%20c', b'*': '%2A', b'>': '%3E', b'%2A': '%252A', b'a\r\n': 'a%0D%0A',
                 b'\xff' * 255: '%FF' * 255}
        for name in names:
            self.request('PUT', f'/tables/{urllib.parse.quote(name)}/key', 'two\nlines')
        self.command('fill', 1)
        with self.members[0].redis() as redis:
            redis.ask('PUBLISH', 'news', 'hello')
        self.start_exporter()
        expected = {f'shop.table.{name}' for name in (*names.values(), 'users')} | {'shop.topic.redis%3Amessages'}
        self.assertEqual(expected - set(self.compare()[1]), set())


if __name__ == '__main__':
    if not SERVER:
        print('Skipped: this needs the package nats-server.')
        sys.exit(77)
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
