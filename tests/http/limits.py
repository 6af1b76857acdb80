#!/usr/bin/env python3
"""Clients cannot use up the connections or the memory of a member, whichever protocol they speak.

usage: limits.py FLOTILLA [TEST...]
"""
import base64
import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import re
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).parent.parent / 'redis'))
from member import Client, Member, free_ports

PROGRAM = sys.argv.pop(1)
PASSWORD = 'a password for tests'
MIB = 1 << 20


def request(line, body=b'', token=PASSWORD):
    return f'{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\nContent-Length: {len(body)}\r\n\r\n'.encode() + body


def frame(kind, fields):
    """A request in the protocol of flotilla::Client."""
    body = struct.pack('<BQI', kind, 1, 60_000) + fields
    crc = 0xffffffff
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return struct.pack('<II', len(body) - 1, crc ^ 0xffffffff) + body


def is_position(line):
    return line.startswith(b'id: ') and line != b'id: reset\n'


def texts(*words):
    return b''.join(struct.pack('<I', len(word)) + word for word in words)


class WithMember(unittest.TestCase):
    def start(self, *arguments, secret=False):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        password, self.secret = pathlib.Path(directory, 'password'), pathlib.Path(directory, 'secret')
        password.touch(0o600)
        password.write_text(PASSWORD)
        if secret:
            subprocess.run([PROGRAM, 'secret', self.secret], check=True, capture_output=True)
            arguments += '--secret', self.secret
        self.member = Member(PROGRAM, directory + '/data', *free_ports(1),
                             ['--redis-password', password, '--http-token', password, *arguments])
        self.addCleanup(self.member.kill)
        self.wait_until(lambda: 'use it as Redis' in self.log())
        self.redis = self.sign_in()

    def log(self):
        return pathlib.Path(self.member.log).read_text()

    def wait_until(self, condition):
        deadline = time.monotonic() + 20  # after 30 s, a member closes slow connections in any case
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def sign_in(self):
        client = self.enterContext(contextlib.closing(Client(self.member.port)))
        self.assertEqual(client.ask('AUTH', PASSWORD), b'+OK')
        return client

    def send(self, data, source='127.0.0.1'):
        connection = self.enterContext(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.settimeout(30)
        connection.bind((source, 0))
        connection.connect(('127.0.0.1', self.member.port))
        with contextlib.suppress(ConnectionError):
            connection.sendall(data)
        return connection

    def status_of(self, data):
        return int(self.send(data).recv(4096)[9:12])

    def can_write_with(self, secret):
        command = [PROGRAM, 'put', 't', 'k', 'v', '-c', f'127.0.0.1:{self.member.port}', '--secret', secret]
        return subprocess.run(command, capture_output=True, timeout=60).returncode == 0

    def peak_bytes(self):
        return int(re.search(r'VmHWM:\s*(\d+)', pathlib.Path(f'/proc/{self.member.process.pid}/status').read_text())[1]) << 10


class Strangers(WithMember):
    def test_strangers_give_way_to_clients_with_credentials(self):
        for data in request('GET /healthz', token=''), request('GET /', token=''), b'*1\r\n$4\r\nPING\r\n', f'auth "{PASSWORD}"\r\nreset\r\n'.encode():
            for source in '127.0.0.1', '127.0.0.2':
                with self.subTest(data=data, source=source):
                    self.start('--connections', '64', secret=True)
                    known = self.send(request('PUT /tables/t/k'))
                    self.assertIn(b' 204 ', known.recv(4096))
                    for _ in range(140):
                        with contextlib.suppress(ConnectionError):
                            self.send(data, source).recv(1)
                    self.sign_in()
                    self.assertEqual(self.status_of(request('GET /tables')), 200)
                    self.assertTrue(self.can_write_with(self.secret))
                    self.assertEqual(self.redis.ask('PING'), b'+PONG')
                    known.sendall(request('PUT /tables/t/k'))
                    self.assertIn(b' 204 ', known.recv(4096))
                self.doCleanups()

    def test_silent_strangers_do_not_keep_out_the_clients_of_their_address(self):
        self.start('--connections', '64', secret=True)
        for _ in range(70):
            self.send(b'')
        self.sign_in()

    def test_a_burst_of_strangers_stays_within_the_limit_of_memory(self):
        self.start('--client-memory-bytes-max', '16MiB')
        before = self.peak_bytes()
        self.member.process.send_signal(signal.SIGSTOP)  # so that all arrive at once
        for _ in range(900):
            connection = self.send(b'')
            connection.send(b'auth x\r\n' * 60 + b'a' * 300_000)
        self.member.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            connection.recv(1)
        self.sign_in()
        self.assertLess(self.peak_bytes() - before, 3 * 16 * MIB + 900 * 32 * 1024)

    def test_a_stranger_cannot_send_a_body_with_a_probe(self):
        self.start()
        self.assertEqual(self.status_of(request('GET /healthz', b'body', token='')), 413)


class Output(unittest.TestCase):
    def check_member_works_and_ends(self, output):
        directory, address = self.enterContext(tempfile.TemporaryDirectory()), f'127.0.0.1:{free_ports(1)[0]}'
        member = subprocess.Popen([PROGRAM, 'serve', directory + '/data', '--listen', address], stdout=output, stderr=output)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        os.close(output)
        for verb in ['status', '--wait'], ['put', 't', 'k', 'v'], ['compact']:
            subprocess.run([PROGRAM, *verb, '-c', address], check=True, capture_output=True, timeout=60)
        member.terminate()
        self.assertEqual(member.wait(60), 0)

    def test_a_member_goes_on_while_nobody_reads_its_output(self):
        reading, writing = os.pipe()
        self.addCleanup(os.close, reading)
        os.write(writing, bytes(fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ)))
        self.check_member_works_and_ends(writing)

    def test_a_member_goes_on_after_the_reader_of_its_output_has_ended(self):
        reading, writing = os.pipe()
        os.close(reading)
        self.check_member_works_and_ends(writing)


class Watchers(WithMember):
    def test_a_member_without_the_data_does_not_call_an_empty_table_complete(self):
        self.start('--join', f'127.0.0.1:{free_ports(1)[0]}', '--set', 'command_timeout_ms=200')
        self.assertEqual(self.status_of(request('GET /tables/t?watch')), 503)
        as_browser = request('GET /tables/t?watch').replace(b'Host:', b'Accept: text/event-stream\r\nHost:')
        answer = http.client.HTTPResponse(self.send(as_browser))
        answer.begin()
        self.assertEqual(answer.status, 200)
        self.assertRegex(answer.read(), rb'^: [^\n]*\n\n$')
        self.assertEqual(self.status_of(request('GET /tables/t?watch&consistency=local')), 503)

    def test_a_watch_names_its_character_set(self):
        self.start()
        answer = http.client.HTTPResponse(self.send(request('GET /tables/t?watch')))
        answer.begin()
        self.assertEqual(answer.headers.get_content_charset(), 'utf-8')

    def test_a_watcher_that_is_far_behind_advances_with_each_connection(self):
        self.start()
        with self.send(request('GET /tables/t?watch')).makefile('rb') as lines:
            position = next(line for line in lines if is_position(line))[4:].strip().decode()
        for _ in range(6):
            self.assertEqual(self.status_of(request('PUT /tables/t/k', b'x' * MIB)), 204)
        with self.send(request(f'GET /tables/t?watch&from={position}')).makefile('rb') as lines:
            self.assertEqual(sum(line == b'event: put\n' for line in lines), 4)

    def test_a_watcher_advances_with_little_memory_for_clients(self):
        self.start()
        for table, size, count in ('many', 100_000, 30), ('large', 3 * MIB, 1):
            self.redis.ask('CONFIG', 'SET', 'client-memory-max-bytes', 32 * MIB)
            with self.send(request(f'GET /tables/{table}?watch')).makefile('rb') as lines:
                position = next(line for line in lines if is_position(line))[4:].strip().decode()
            for _ in range(count):
                self.assertEqual(self.status_of(request(f'PUT /tables/{table}/k', b'x' * size)), 204)
            self.redis.ask('CONFIG', 'SET', 'client-memory-max-bytes', 2 * MIB)
            with self.send(request(f'GET /tables/{table}?watch&from={position}')).makefile('rb') as lines:
                self.assertIn(b'event: put\n', lines)
                self.assertTrue(any(is_position(line) for line in lines))


class Memory(WithMember):
    VALUE = b'x' * (7 * MIB)

    def setUp(self):
        self.start()
        self.assertEqual(self.status_of(request('PUT /tables/t/k', self.VALUE)), 204)
        self.redis.ask('CONFIG', 'SET', 'client-memory-max-bytes', 32 * MIB)
        self.before = self.peak_bytes()
        self.sockets_before = self.sockets()

    def check_crowd(self, data):
        """Forty such clients would hold 280 MiB."""
        for connection in [self.send(data) for _ in range(40)]:
            if len(data) < MIB:
                self.assertTrue(select.select([connection], [], [], 30)[0])
        self.check_most_are_expelled()

    def check_most_are_expelled(self):
        self.wait_until(lambda: self.sockets() - self.sockets_before < 8)
        self.assertLess(self.peak_bytes() - self.before, 150 * MIB)
        self.assertEqual(self.redis.ask('SET', 'k', 'v'), b'+OK')

    def sockets(self):
        return sum(one.is_socket() for one in pathlib.Path(f'/proc/{self.member.process.pid}/fd').iterdir())

    def test_unread_http_answers_have_a_common_limit(self):
        self.check_crowd(request('GET /tables/t/k'))

    def test_the_keys_for_which_clients_wait_count_towards_the_limit(self):
        for client in range(40):
            self.sign_in().send(['BLPOP', *(f'{client}:{key}' for key in range(4000)), 0])
        self.check_most_are_expelled()

    def test_a_message_is_not_copied_for_subscribers_that_are_expelled(self):
        for _ in range(60):
            self.sign_in().ask('SUBSCRIBE', 'news')
        self.sign_in().send(['PUBLISH', 'news', self.VALUE])  # it holds the message too, so it may be expelled
        self.check_most_are_expelled()

    def test_unknown_settings_take_little_memory(self):
        self.assertIn(b'too long', self.redis.ask('CONFIG', 'SET', 'unknown', 'x' * 5000))

    def test_the_slow_log_keeps_no_long_client_names(self):
        self.redis.ask('CONFIG', 'SET', 'slowlog-log-slower-than', 0)
        self.redis.ask('CLIENT', 'SETNAME', 'n' * MIB)
        self.redis.ask('PING')
        self.assertEqual(self.redis.ask('SLOWLOG', 'GET', 1)[0][5], b'n' * 128)

    def test_unread_watches_have_a_common_limit(self):
        for _ in range(40):
            with self.send(request('GET /tables/new?watch')).makefile('rb') as lines:
                self.assertIn(b'event: complete\n', lines)
        self.send(request('PUT /tables/new/k', bytes(7 * MIB // 6)))  # 7 MiB as JSON
        self.check_most_are_expelled()

    def test_a_large_change_is_not_copied_again_and_again(self):
        """Touching new pages is most of the time that a large change takes, while all other watchers wait."""
        def page_faults():
            return int(pathlib.Path(f'/proc/{self.member.process.pid}/stat').read_text().rpartition(')')[2].split()[7])
        self.redis.ask('CONFIG', 'SET', 'client-memory-max-bytes', 256 * MIB)
        watchers = [self.enterContext(self.send(request('GET /tables/new?watch')).makefile('rb')) for _ in range(10)]
        for lines in watchers:
            self.assertIn(b'event: complete\n', lines)
        before = page_faults()
        self.send(request('PUT /tables/new/k', bytes(7 * MIB // 6)))  # 7 MiB as JSON
        for lines in watchers:
            self.assertIn(b'event: put\n', lines)
        self.assertLess((page_faults() - before) * os.sysconf('SC_PAGE_SIZE'), 2 * len(watchers) * 7 * MIB)

    def test_a_large_value_is_turned_into_json_piece_by_piece(self):
        self.redis.ask('CONFIG', 'SET', 'client-memory-max-bytes', 2 * MIB)
        with self.send(request('GET /tables/t?watch')).makefile('rb') as lines:
            self.assertIn(b'event: complete\n', lines)
        text, raw = '\0\x1f"\\\u20acx' * 30_000, b'x' * 200_000 + b'\xff\xff'
        for key, value in enumerate([text.encode(), raw, b'']):
            self.assertEqual(self.status_of(request(f'PUT /tables/t/{key}', value)), 204)
        answer = http.client.HTTPResponse(self.send(request('GET /tables/t')))
        answer.begin()
        values = [row['value'] for row in json.load(answer)['rows']]
        self.assertTrue(values == [text, {'base64': base64.b64encode(raw).decode()}, '', self.VALUE.decode()])

    def test_unfinished_bodies_have_a_common_limit(self):
        self.check_crowd(request('PUT /tables/t/k', self.VALUE)[:-1])

    def test_unread_frames_have_a_common_limit(self):
        self.check_crowd(b'\4' + frame(3, b'\1' + texts(b't', b'k')) * 3)

    def test_unread_subscriptions_have_a_common_limit(self):
        self.check_crowd(b'\4' + frame(11, texts(b't', b'', b'') + b'\0'))

    def test_unfinished_frames_have_a_common_limit(self):
        self.check_crowd(b'\4' + frame(1, b'') + struct.pack('<II', len(self.VALUE), 0) + self.VALUE)

    def test_a_finished_request_no_longer_counts(self):
        connections = []
        for _ in range(8):
            connections.append(self.send(request('HEAD /tables/t/k', self.VALUE)))
            self.assertIn(b' 200 ', connections[-1].recv(4096))
        self.assertEqual(select.select(connections, [], [], 0)[0], [])

    def test_json_with_millions_of_values_is_refused_early(self):
        for path in '/batch', '/commands/put':
            self.assertEqual(self.status_of(request('POST ' + path, b'[' + b'{},' * 2_500_000 + b'{}]')), 400)
            self.assertLess(self.peak_bytes() - self.before, 100 * MIB)

    def test_a_batch_may_have_as_many_arguments_as_any_command(self):
        steps = b','.join([b'{"op":"absent","table":"t","key":"x"}'] * (65_536 // 3))
        self.assertEqual(self.status_of(request('POST /batch', b'[' + steps + b']')), 204)

    def test_redis_reports_the_real_limit_of_a_string(self):
        most = int(self.redis.ask('CONFIG', 'GET', 'proto-max-bulk-len')[1])
        self.assertIn(b'proto-max-bulk-len', self.redis.ask('SETRANGE', 'long', most, 'x'))
        self.assertEqual(self.redis.ask('SETRANGE', 'long', most - 1, 'x'), b':%d' % most)


class Input(WithMember):
    def setUp(self):
        self.start()

    def test_json_does_not_end_at_a_zero_byte(self):
        self.assertEqual(self.status_of(request('POST /commands/put', b'["t","k","v"]\0]')), 400)

    def test_a_new_member_needs_an_address(self):
        members = http.client.HTTPResponse(self.send(request('GET /members')))
        members.begin()
        condition = f'If-Match: {members.headers["ETag"]}\r\nHost:'.encode()
        change = request('PUT /members', b'[{"id":"1","address":""}]').replace(b'Host:', condition)
        self.assertEqual(self.status_of(change), 400)


class Credentials(WithMember):
    def wait_for_log(self, text, count):
        self.wait_until(lambda: self.sign_in() and self.log().count(text) == count)

    def test_a_pipe_or_a_huge_file_does_not_replace_the_secret(self):
        self.start(secret=True)
        old = self.secret.rename(self.secret.with_name('old'))
        os.mkfifo(self.secret, 0o600)
        self.wait_for_log('regular file of at most', 1)
        huge = self.secret.with_name('huge')
        huge.touch(0o600)
        os.truncate(huge, 2 * MIB)
        huge.rename(self.secret)
        self.wait_for_log('regular file of at most', 2)
        self.assertTrue(self.can_write_with(old))

    def test_a_member_goes_on_while_reading_its_secret_stalls(self):
        self.start(secret=True)
        new = self.secret.with_name('new')
        subprocess.run([PROGRAM, 'secret', new], check=True, capture_output=True)
        signal.signal(signal.SIGIO, signal.SIG_IGN)
        with open(new) as file:
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)  # other processes now block when they open the file
            new.rename(self.secret)
            self.wait_until(lambda: self.sign_in() and fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            self.assertEqual(self.sign_in().ask('SET', 'k', 'v'), b'+OK')
        self.wait_for_log('were read again', 1)
        self.assertTrue(self.can_write_with(self.secret))

    def test_a_redis_connection_can_guess_four_passwords_a_second(self):
        self.start()
        begin = time.monotonic()
        self.redis.socket.sendall(b'AUTH no\r\nAUTH ann no\r\nHELLO 2 AUTH default no\r\n')
        for _ in range(3):
            self.assertRegex(self.redis.read(), b'^-WRONGPASS')
        self.assertGreaterEqual(time.monotonic() - begin, 0.75)

    def test_an_http_connection_can_guess_one_token(self):
        self.start()
        with self.send(request('GET /tables', token='no') + request('GET /tables')).makefile('rb') as answers:
            self.assertEqual(re.findall(rb'HTTP/1.1 (\d+)', answers.read()), [b'401'])


os.environ['MALLOC_MMAP_THRESHOLD_'] = str(MIB)  # large blocks go back to the system
unittest.main()
