#!/usr/bin/env python3
"""A program with its own services, its log formats and its figures. The first argument is that of own_services.cpp."""
import json
import signal
import socket
import subprocess
import sys
import unittest
import urllib.error
import urllib.request

from program_case import ProgramCase, free_ports, wait_until


class Services(ProgramCase):
    def start(self, name, *words, **variables):
        with open(self.files / f'{name}.log', 'w') as log:
            process = subprocess.Popen([self.program.path, *map(str, words)], stdout=log, stderr=log,
                                       env={**self.program.environment, **variables})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def serve(self, name, port, *words, **variables):
        return self.start(name, 'serve', self.files / name, '--listen', f'127.0.0.1:{port}', *words, **variables)

    def log(self, name):
        return (self.files / f'{name}.log').read_text()

    def connect(self, port, text):
        client = self.enterContext(socket.socket())
        wait_until('the port is open', lambda: client.connect_ex(('127.0.0.1', port)) == 0)
        client.settimeout(60)
        client.sendall(text)
        return client

    def get(self, port, path, token=''):
        request = urllib.request.Request(f'http://127.0.0.1:{port}{path}', headers={'Authorization': f'Bearer {token}'})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
                return answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code

    def error_of(self, port, path, body=None, token='sesame'):
        headers = {'Content-Type': 'application/json', **({'Authorization': f'Bearer {token}'} if token else {})}
        request = urllib.request.Request(f'http://127.0.0.1:{port}{path}', body and json.dumps(body).encode(), headers)
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        with refused.exception as answer:
            return json.load(answer)['error']

    def serve_http(self, *words):
        port, = free_ports(1)
        (self.files / 'token').write_text('sesame')
        self.serve('data', port, '--http-token', self.files / 'token', *words)
        self.program.run('status', '--wait', '-c', f'127.0.0.1:{port}')
        return port

    def test_early_connections_wait_for_the_service(self):
        ports = free_ports(2)
        words = '--cluster', ','.join(f'127.0.0.1:{port}' for port in ports), '--set', 'classify_timeout=50ms'
        first = self.serve('first', ports[0], *words)
        wait_until('it listens', lambda: 'This member listens' in self.log('first'))
        texts = b'put\n', b'PUT this\n'  # the second one first goes to the HTTP server
        clients = [self.connect(ports[0], text) for text in texts]
        silent = self.connect(ports[0], b'')
        self.assertEqual(self.get(ports[0], '/readyz'), 503)
        self.serve('second', ports[1], *words)
        for client, text in zip(clients, texts):
            self.assertEqual(client.recv(100), b'hello ' + text)
        silent.sendall(b'late')
        self.assertEqual(silent.recv(100), b'hello late')
        first.send_signal(signal.SIGTERM)
        self.assertEqual(first.wait(60), 0)
        self.assertIn('closed: 1', self.log('first'))

    def test_a_signal_ends_a_member_that_is_not_ready(self):
        port, other = free_ports(2)
        member = self.serve('data', port, '--cluster', f'127.0.0.1:{port},127.0.0.1:{other}')
        wait_until('it listens', lambda: 'This member listens' in self.log('data'))
        member.send_signal(signal.SIGINT)
        self.assertEqual(member.wait(60), 0)
        self.assertNotIn('closed:', self.log('data'))

    def test_a_failed_start_ends_the_program(self):
        for way in 'fail', 'throw':
            self.assertEqual(self.serve(way, free_ports(1)[0], '--log-format', 'json', START=way).wait(60), 1)
            lines = [json.loads(line) for line in self.log(way).splitlines()]
            self.assertEqual(lines[-1]['level'], 'error')
            self.assertIn('no licence', lines[-1]['message'])

    def test_a_program_with_its_own_main(self):
        port, = free_ports(1)
        member = self.start('data', 'own', self.files / 'data', f'127.0.0.1:{port}')
        self.assertEqual(self.connect(port, b'put').recv(100), b'hello put')
        member.send_signal(signal.SIGTERM)
        self.assertEqual(member.wait(60), 0)

    def test_requests_are_counted_and_logged_without_what_the_client_has_sent(self):
        port = self.serve_http('--log-requests', '--log-format', 'json')
        address = f'127.0.0.1:{port}'
        self.assertEqual(self.get(port, '/notes/private?q=private'), 404)
        self.assertEqual(self.get(port, '/private', 'sesame'), 404)
        self.assertEqual(self.get(port, '/tables/private/private'), 401)
        self.program.attempt('call', '-c', address, 'say "no"\\', 'private')
        metrics = self.get(port, '/metrics', 'sesame')
        for labels in ('"route",name="GET /notes/{id}"', '"route",name="other"',
                       '"route",name="GET /tables/{table?}/{key?}"', r'"command",name="say \"no\"\\"'):
            self.assertIn(f'flotilla_call_failures_total{{kind={labels}}} 1\n', metrics)
            self.assertIn(f'flotilla_call_seconds_count{{kind={labels}}} 1\n', metrics)
        self.assertNotIn('private', metrics + self.get(port, '/status/calls', 'sesame') + self.log('data'))
        lines = [json.loads(line) for line in self.log('data').splitlines()]
        self.assertRegex(lines[0]['time'], r'^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$')
        self.assertEqual(sum('route="GET /notes/{id}" status=404' in line['message'] for line in lines), 1)

        self.start('top', 'top', '-c', address)
        wait_until('top shows the route', lambda: self.get(port, '/notes/1') and 'GET /notes/{id}' in self.log('top'))

    def test_bad_requests_do_not_hide_the_failures_of_commands(self):
        port = self.serve_http()
        self.error_of(port, '/commands/refuse', ['no'])
        for _ in range(70):
            self.error_of(port, '/nope')
        self.error_of(port, '/tables', token='wrong')
        self.error_of(port, '/', token=None)
        failures = json.loads(self.get(port, '/status/calls', 'sesame'))['recent_failures']
        self.assertEqual([(one['name'], one['error']) for one in failures],
                         [('GET /tables', '401'), *[('other', '404')] * 48, ('refuse', 'command_failed')])

    def test_an_error_that_is_cut_within_a_character_stays_text(self):
        port = self.serve_http()
        for length in range(4092, 4097):
            whole = 'x' * length + '\N{SAILBOAT}\N{CANOE}'
            for text in whole, whole.replace('\N{SAILBOAT}', ''):
                self.assertEqual(self.error_of(port, '/commands/refuse', [text]),
                                 text.encode()[:4096].decode(errors='ignore'))
        self.assertEqual(self.error_of(port, '/commands/refuse', [{'base64': 'Y2Fm6Q=='}]), {'base64': 'Y2Fm6Q=='})


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
