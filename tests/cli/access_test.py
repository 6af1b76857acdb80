#!/usr/bin/env python3
"""Who may use the port: every protocol and route, with each kind of configuration and caller.

The arguments are the program `flotilla` and that of own_services.cpp. The test needs root, to act as another user and
as another host.
"""
import contextlib
import itertools
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import time
import unittest

from program_case import ProgramCase, free_ports, wait_until

MEMBER, OTHER_HOST, OTHER_USER = '10.77.0.1', '10.77.0.2', 65534
CALLERS = 'owner', 'other user', 'other host'
OPEN_ROUTES = {'/healthz', '/readyz', '/live'}  # the WebSocket asks for a token in its first message
GUARDED_ROUTES = set('''
    / /backup /batch /batch/commit /batch/read /commands /commands/{name} /consumers /consumers/{name}
    /consumers/{name}/acknowledge /consumers/{name}/events /consumers/{name}/reset /members /members/{id}
    /members/{id}/promote /members/{id}/replace /metrics /openapi.json /queries/{name} /schema /sign-in /sign-ins
    /sign-ins/{user} /sql /status /status/caller /status/calls /status/declarations /status/events
    /status/files/{name} /status/timers /tables /tables/{table?}/{key?} /tables/{table?}/{key} /tables/{table}
    /transfer'''.split())
SECRET, CERTIFICATE = ['--secret', 'secret'], ['--certificate', 'member.pem', '--key', 'member.key']
# The options; who gets in without a credential over HTTP and Redis; and who does on the protocols of members
# and of Client.
CONFIGURATIONS = {
    'nothing': ([], {'owner'}, {'owner'}),
    'token': (['--http-token', 'token'], set(), {'owner'}),
    'password': (['--redis-password', 'password'], set(), {'owner'}),
    'secret': (SECRET, set(), set()),
    'certificate': (SECRET + CERTIFICATE, set(), set()),
    'authority': (['--authority', 'ca.pem', *CERTIFICATE], set(), set()),
    'everything': (SECRET + CERTIFICATE + ['--http-token', 'token', '--redis-password', 'password'], set(), set()),
    'trusted network': (['--plain-text'], set(CALLERS), set(CALLERS)),
    'trusted network with a token': (['--plain-text', '--http-token', 'token'], set(), set(CALLERS)),
}


def routes_of_the_source():
    source = (pathlib.Path(__file__).resolve().parents[2] / 'lib/http/exchange/routes.cpp').read_text()
    found = re.findall(r'Route\(\s*"([A-Z, ]+)",\s*"([^"]+)"', source)
    return [(method, path) for methods, path in found for method in methods.split(', ')]


class Access(ProgramCase):
    def setUp(self):
        super().setUp()
        self.files.chmod(0o755)
        self.enterContext(contextlib.chdir(self.files))
        for name in 'secret', 'token', 'password':
            self.program.run('secret', name)
        new = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90'
        for rest in ('-subj /CN=ca -keyout ca.key -out ca.pem',
                     '-subj /CN=member -keyout member.key -out member.pem -CA ca.pem -CAkey ca.key -addext '
                     f'subjectAltName=IP:{MEMBER},DNS:member.example -addext basicConstraints=CA:FALSE'):
            subprocess.run(f'{new} {rest}'.split(), check=True, capture_output=True)

    def serve(self, options, program=None):
        self.port = free_ports(1)[0]
        self.is_reachable = bool({'--secret', '--authority', '--plain-text'} & set(options))
        self.host = MEMBER if self.is_reachable else '127.0.0.1'
        credentials = SECRET if '--secret' in options else options if '--authority' in options else []
        self.operator = ['-c', f'{self.host}:{self.port}', *credentials]
        self.log = self.files / f'{self.port}.log'
        with open(self.log, 'w') as log:
            process = subprocess.Popen(
                [program or self.program.path, 'serve', f'data{self.port}', '--listen',
                 f'{"0.0.0.0" if self.is_reachable else self.host}:{self.port}', '--advertise', self.operator[1],
                 '--http',
                 *([] if program else ['--redis']), *options], stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until('it runs', lambda: self.program.attempt('ls', *self.operator).returncode == 0)
        return [caller for caller in CALLERS if self.is_reachable or caller != 'other host']

    def connect(self, caller, encrypts=False):
        os.seteuid(OTHER_USER if caller == 'other user' else 0)  # a socket belongs to the user that has created it
        client = socket.socket()
        os.seteuid(0)
        client.settimeout(60)
        client.bind((OTHER_HOST if caller == 'other host' else self.host, 0))
        client.connect((self.host, self.port))
        return ssl.create_default_context(cafile='ca.pem').wrap_socket(client,
                                                                       server_hostname=MEMBER) if encrypts else client

    def ask(self, caller, request, encrypts=False):
        with self.connect(caller, encrypts) as client, contextlib.suppress(ConnectionResetError):
            client.sendall(request.encode())
            return client.recv(4096).decode(errors='replace')
        return ''

    def http(self, caller, method, path, headers='', encrypts=False):
        target = re.sub(r'\{.*?\}', 'x', path)
        return self.ask(caller, f'{method} {target} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n', encrypts)

    def status(self, *request, **options):
        return int(self.http(*request, **options).split()[1])

    def is_trusted(self, caller, tag):
        """A member refuses at the tag. Otherwise it waits for a hello, until the connection ends."""
        with self.connect(caller) as client:
            client.sendall(bytes([tag]))
            client.shutdown(socket.SHUT_WR)
            return b'secret' not in client.recv(4096)

    def test_the_table_has_every_route(self):
        self.assertEqual({path for _, path in routes_of_the_source()}, OPEN_ROUTES | GUARDED_ROUTES)

    def test_clients_without_a_credential(self):
        for name, (options, anonymous, trusted) in CONFIGURATIONS.items():
            for caller in self.serve(options):
                with self.subTest(configuration=name, caller=caller):
                    for method, path in routes_of_the_source():
                        is_admitted = path in OPEN_ROUTES or caller in anonymous
                        self.assertEqual(self.status(caller, method, path) != 401, is_admitted, (method, path))
                    self.assertEqual(self.ask(caller, 'GET k\r\n').startswith('$-1'), caller in anonymous)
                    self.assertEqual(self.ask(caller, 'AUTH default guess\r\n').startswith('+OK'), caller in anonymous)
                    for tag in 0, 1, 2, 3, 4, 6, 7, 8:
                        self.assertEqual(self.is_trusted(caller, tag), caller in trusted, tag)

    def test_clients_with_a_credential(self):
        for name, (options, _, _) in CONFIGURATIONS.items():
            callers = self.serve(options)
            tokens = [self.program.run('token', 'create', 'reader', '--read', 't', *self.operator).strip()]
            tokens += [pathlib.Path('token').read_text().strip()] * ('--http-token' in options)
            password = pathlib.Path('password').read_text().strip()
            has_certificate = '--certificate' in options
            for caller, encrypts in itertools.product(callers, {False, has_certificate}):
                with self.subTest(configuration=name, caller=caller, encrypts=encrypts):
                    is_safe = encrypts or not has_certificate or caller != 'other host'
                    for token in tokens:
                        self.assertEqual(self.status(caller, 'GET', '/tables', f'Authorization: Bearer {token}\r\n',
                                                     encrypts),
                                         200 if is_safe else 403)
                    if '--redis-password' in options:
                        self.assertRegex(self.ask(caller, f'AUTH {password}\r\n', encrypts), 'OK'
                                         if is_safe else 'only over TLS')
            with self.connect(callers[-1]) as client:
                client.sendall(b'\5')
                client.shutdown(socket.SHUT_WR)
                self.assertEqual(b'only over TLS' in client.recv(4096), has_certificate, name)

    def test_routes_and_services_of_an_application(self):
        for name, (options, _, trusted) in CONFIGURATIONS.items():
            if '--redis-password' in options:
                continue  # Redis would be the default service
            for caller in self.serve(options, sys.argv[2]):
                with self.subTest(configuration=name, caller=caller):
                    self.assertEqual([self.status(caller, 'GET', path) for path in ('/notes/1', '/tables')], [404, 401])
                    # The second greeting begins like HTTP, so the HTTP server passes it on.
                    for greeting in 'world\n', 'Good day\n':
                        self.assertEqual(self.ask(caller, greeting).startswith('hello'), caller in trusted, greeting)
            if not trusted:
                wait_until('the log has the remedy', lambda: 'Admit::anyone' in self.log.read_text())

    def test_a_refusal_says_how_to_admit_others(self):
        self.serve([])
        self.assertIn('--redis-password', self.ask('other user', 'GET k\r\n'))
        self.assertIn('flotilla token create', self.http('other user', 'GET', '/tables'))
        self.assertIn('not through a proxy', self.http('owner', 'GET', '/tables', 'X-Forwarded-For: 192.0.2.1\r\n'))
        for user in 'app on >sesame +@all ~*', 'open on nopass +@all ~*':
            self.assertEqual(self.ask('owner', f'ACL SETUSER {user}\r\n'), '+OK\r\n')
        self.assertEqual(self.ask('other user', 'AUTH app sesame\r\n'), '+OK\r\n')
        self.assertIn('WRONGPASS', self.ask('other user', 'AUTH open guess\r\n'))

    def test_a_socket_that_is_closed_before_it_is_accepted_belongs_to_nobody(self):
        self.serve([])
        member = int(subprocess.check_output(['pgrep', '-P', str(os.getpid()), '-f', f'data{self.port}']))
        os.kill(member, 19)
        wait_until('it is stopped', lambda: all(
            ') T' in task.read_text() for task in pathlib.Path(f'/proc/{member}/task').glob('*/stat')))
        with self.connect('other user') as client:
            client.sendall(b'PUT /tables/t/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n1')
        time.sleep(0.1)  # the kernel forgets the owner once the end is acknowledged
        os.kill(member, 18)
        self.program.run('put', 't', 'other', '2', *self.operator)
        self.assertEqual(self.status('owner', 'GET', '/tables/t/k'), 404)

    def test_a_token_goes_only_to_a_certificate_for_the_host(self):
        self.serve(SECRET + CERTIFICATE)
        with open('reader', 'w') as file:
            subprocess.run([self.program.path, 'token', 'create', 'reader', *self.operator], stdout=file, check=True)
        client = ['ls', '--token', 'reader', '--authority', 'ca.pem', '-c']
        self.program.run(*client, f'{MEMBER}:{self.port}')
        self.assertIn('not valid for 127.0.0.1', self.refusal(*client, f'127.0.0.1:{self.port}'))
        self.program.run(*client, f'127.0.0.1:{self.port}', '--server-name', 'member.example')

    def test_files_with_tokens_or_data_are_private(self):
        self.serve([])
        self.program.run('put', 't', 'k', 'v', *self.operator)
        self.program.run('export', 't', 'rows.jsonl', *self.operator)
        with open('reader', 'w') as file:
            subprocess.run([self.program.path, 'token', 'create', 'reader', *self.operator], stdout=file, check=True)
        for name in 'rows.jsonl', 'reader':
            self.assertEqual(os.stat(name).st_mode & 0o777, 0o600, name)
            os.chmod(name, 0o644)
        self.assertIn('chmod 600', self.refusal('ls', '--token', 'reader', *self.operator))
        self.assertIn('chmod 600', self.refusal('serve', 'other', '--http-token', 'reader'))


if __name__ == '__main__':
    if os.geteuid() != 0:
        sys.exit(77)
    if 'IN_OWN_NETWORK' not in os.environ:
        os.execvpe('unshare', ['unshare', '--net', sys.executable, *sys.argv], {**os.environ, 'IN_OWN_NETWORK': '1'})
    for command in 'link set lo up', f'address add {MEMBER} dev lo', f'address add {OTHER_HOST} dev lo':
        subprocess.run(['ip', *command.split()], check=True)
    sys.argv[1:3] = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
