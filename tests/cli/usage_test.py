#!/usr/bin/env python3
"""The options, the output and the limits of the program in everyday use.

usage: usage_test.py PROGRAM [-k PART_OF_A_NAME]
"""
import itertools
import resource
import signal
import socket
import subprocess
import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
from program_case import Member, ProgramCase, free_ports, wait_until


class Usage(ProgramCase):
    def test_a_start_that_is_interrupted_forms_no_cluster(self):
        def interrupt():
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            signal.raise_signal(signal.SIGTERM)
        # With an address of another machine, a new member waits for seconds before it forms a cluster.
        ended = subprocess.run([sys.argv[1], 'serve', self.files / 'data', '--listen', f'127.0.0.1:{free_ports(1)[0]}',
                                '--advertise', '192.0.2.1:7481', '--plain-text'],
                               preexec_fn=interrupt, capture_output=True, text=True, timeout=60)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertNotIn('forming the new cluster', ended.stderr)
        self.assertEqual(ended.stdout, '')

    def test_serve_does_not_give_the_secret_of_the_cluster_to_clients(self):
        secret, copy = self.files / 'secret', self.files / 'copy'
        self.program.run('secret', secret)
        copy.write_text(secret.read_text())
        for option in '--http-token', '--redis-password':
            self.assertIn('the secret of the cluster', self.refusal('serve', self.files / 'data', '--secret', secret, option, copy,
                                                                    '--listen', '0.0.0.0:1'))

    def test_serve_warns_of_a_token_and_refuses_a_secret_or_key_that_all_users_can_read(self):
        public = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir='/tmp')))
        public.chmod(0o755)
        for name, mode in ('token', 0o644), ('password', 0o600):
            (public / name).write_text('sesame')
            (public / name).chmod(mode)
        printed = self.refusal('serve', self.files / 'data', '--http-token', public / 'token',
                               '--redis-password', public / 'password', '--listen', '0.0.0.0:1')
        self.assertIn(f'chmod 600 {public / "token"}', printed)
        self.assertEqual(printed.count('chmod'), 1)
        for options in ['--secret', public / 'token'], ['--certificate', public / 'token', '--key', public / 'token']:
            self.assertIn('other users may read it', self.refusal('serve', self.files / 'data', *options))

    def test_a_member_without_credentials_says_that_a_client_wants_tls(self):
        member = self.member('data')
        self.program.run('secret', self.files / 'secret')
        self.program.attempt('status', '-c', member.address, '--secret', self.files / 'secret')
        wait_until('it says so', lambda: 'wants TLS' in member.log.read_text())

    def test_backup_refuses_the_addresses_of_two_clusters(self):
        ours, other = self.member('ours').address, self.member('other').address
        file = self.files / 'backup'
        self.assertIn('different clusters', self.refusal('backup', '-c', f'{other},{ours}', file))
        self.assertEqual(list(self.files.glob('backup*')), [])
        done = self.program.attempt('backup', '-c', f'{ours},{ours.replace("127.0.0.1", "localhost")}', file)
        self.assertEqual((done.returncode, done.stderr), (0, ''))

    def test_backup_warns_of_a_silent_address_that_is_no_member(self):
        done = self.program.attempt('backup', '-c', f'127.0.0.1:1,{self.member("data").address}', self.files / 'backup')
        self.assertEqual(done.returncode, 0)
        self.assertIn('127.0.0.1:1 may belong to another one', done.stderr)

    def test_a_local_backup_skips_a_member_without_data(self):
        empty = self.enterContext(Member(self.program, self.files / 'empty', '--join', '127.0.0.1:1'))
        wait_until('it runs', empty.serves)
        addresses = f'{empty.address},{self.member("data").address}'
        self.program.run('backup', '--local', '-c', addresses, self.files / 'backup')

    def test_the_greeting_names_the_real_port_if_the_advertised_one_is_zero(self):
        member = self.member('data', '--advertise', 'localhost:0')
        self.assertIn(f'listens at localhost:{member.port}', member.log.read_text())

    def test_the_redis_commands_take_ipv6_addresses(self):
        try:
            socket.create_server(('::1', 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest('this machine has no IPv6')
        port, = free_ports(1)
        log = self.files / 'target.log'
        words = [self.program.path, 'serve', self.files / 'target', '--redis', '--listen', f'[::1]:{port}']
        with open(log, 'w') as output, subprocess.Popen(words, stdout=output, stderr=output) as target:
            try:
                wait_until('it has greeted', lambda: 'redis-cli' in log.read_text())
                self.program.run('import-redis', self.member('source').address, '-c', f'[::1]:{port}')
                self.assertIn(f'redis-cli -h ::1 -p {port}', log.read_text())
            finally:
                target.kill()

    def test_doctor_points_to_verify_for_a_file(self):
        (self.files / 'backup').touch()
        done = self.program.attempt('doctor', self.files / 'backup')
        self.assertNotEqual(done.returncode, 0)
        self.assertIn('flotilla verify', ' '.join(done.stdout.split()))

    def test_verify_escapes_the_names_of_tables(self):
        member = self.member('data')
        self.program.run('put', '-c', member.address, 'a\u009b2J', 'k', 'v')
        self.program.run('backup', '-c', member.address, self.files / 'backup')
        self.assertIn(r'a\xc2\x9b2J', self.program.attempt('verify', self.files / 'backup').stdout)

    def test_serve_refuses_an_empty_name_for_its_secret(self):
        self.assertEqual(self.program.attempt('serve', self.files / 'data', '--secret', '').returncode, 64)
        self.assertEqual(self.program.attempt('replay', '--backup', '', 'old', 'new').returncode, 64)
        self.assertEqual(self.program.attempt('put', '--request-id', '--timeout=1', 't', 'k', 'v').returncode, 64)
        self.assertEqual(self.program.attempt('put', '--request-id=', '--timeout=1', 't', 'k', 'v').returncode, 64)
        self.assertEqual(self.program.attempt('put', '--request-id', '', 't', 'k', 'v').returncode, 64)

    def test_a_missing_value_is_refused_but_data_with_dashes_is_not(self):
        def is_refused(verb, *words):
            return 'has no value' in self.program.attempt(verb, '--timeout=never', *words).stderr
        self.assertTrue(is_refused('put', '--request-id', '-c127.0.0.1:1', 't', 'k', 'v'))
        self.assertTrue(is_refused('explain', '--backup', '', 'a', 'b'))
        self.assertTrue(is_refused('call', '-c', '127.0.0.1:1', 'put', '--key=', 't'))
        self.assertFalse(is_refused('put', '--request-id=--x', 't', 'k', ''))
        self.assertFalse(is_refused('call', 'put', 't', 'k', '--key='))

    def refusal_with_config(self, text):
        """The wrong address ends the run if the file is accepted."""
        (self.files / 'config').write_text(text, encoding='utf-8')
        return self.program.attempt('serve', self.files / 'data', '--config', self.files / 'config', '--listen', '0.0.0.0:1').stderr

    def test_serve_skips_no_part_of_its_configuration(self):
        for text in ('http-hosts = ["a.example"\n', '"http-hosts" = ["a.example"\n"secret" = "s"\ncluster = ["a:1"]\n',
                     'http = true secret = "s"', 'http-hosts = "a.example", secret = "s"', '# old\rsecret = "s"\n',
                     'set = ["trailing_entries=9"]\nhttp = true\nset = ["readers_max=99"]\n', 'secret', '[=', 'join = [}'):
            self.assertRegex(self.refusal_with_config(text), r'line \d: this is not TOML')
        self.assertIn('line 2: unknown option config', self.refusal_with_config('\nconfig = "other"\n'))
        self.assertIn('unknown option serve', self.refusal_with_config('[serve]\nsecret = "s"\n'))
        self.assertIn('line 2: unknown option old', self.refusal_with_config('# Mac OS\rold = 1'))
        for text in 'secret = []', 'secret = true', '[secret]\nfile = "s"', 'plain-text = "never"', 'join = [["a:1"]]':
            self.assertIn('must be', self.refusal_with_config(text))

    def test_serve_accepts_any_spelling_of_toml(self):
        text = '\ufeffhttp-hosts = [  # [\r\n "a.example",  # a = 1\r\n \'b.example\',\r\n]\r\njoin = []\r\nconnections = 1_000\r\nlearner = false'
        self.assertIn('names all interfaces', self.refusal_with_config(text))

    def test_serve_refuses_huge_files_with_settings(self):
        (self.files / 'huge').write_bytes(bytes(2 << 20))
        for option in '--config', '--http-token', '--redis-password':
            self.assertIn('more than 1 MiB', self.program.attempt('serve', self.files / 'data', option, self.files / 'huge').stderr)

    def test_serve_refuses_a_blank_password(self):
        for text in b' \n', b'\r\n':
            (self.files / 'blank').write_bytes(text)
            for option in '--http-token', '--redis-password':
                self.assertIn('in its first line', self.program.attempt('serve', self.files / 'data', option, self.files / 'blank').stderr)

    def test_serve_refuses_a_token_that_no_client_could_send(self):
        (self.files / 'token').write_bytes(b'ab\1c')
        self.assertIn('control character', self.refusal('serve', self.files / 'data', '--http-token', self.files / 'token',
                                                        '--listen', f'127.0.0.1:{free_ports(1)[0]}'))

    def test_serve_does_not_write_through_a_linked_lock(self):
        (self.files / 'other').write_text('precious')
        (self.files / 'data').mkdir()
        (self.files / 'data/LOCK').symlink_to(self.files / 'other')
        self.assertIn('is a link', self.program.attempt('serve', self.files / 'data', '--listen', f'127.0.0.1:{free_ports(1)[0]}').stderr)
        self.assertEqual((self.files / 'other').read_text(), 'precious')

    def test_serve_does_not_write_through_a_link_in_its_log(self):
        member = self.member('linked')
        member.close()
        (self.files / 'other').write_text('precious' * 20)
        (member.directory / 'log/synced').unlink()
        (member.directory / 'log/synced').symlink_to(self.files / 'other')
        self.assertIn('is a link', self.program.attempt('serve', member.directory, '--listen', member.address).stderr)
        self.assertEqual((self.files / 'other').read_text(), 'precious' * 20)

    def test_no_member_is_created_among_the_files_of_another(self):
        member = self.member('outer')
        member.close()
        (member.directory / 'LOCK').unlink()  # as in some copies
        (member.directory / 'node').write_text('damaged')
        before = sorted(member.directory.rglob('*'))
        for part in 'state', 'state/', 'log', 'log/inner', 'state.7':
            refusal = self.program.attempt('serve', f'{member.directory}/{part}', '--listen', member.address).stderr
            self.assertIn(f'belongs to the member in {member.directory.resolve()}', refusal)
        self.assertIn('belongs to the member', ' '.join(self.program.attempt('doctor', member.directory / 'state').stdout.split()))
        self.assertEqual(sorted(member.directory.rglob('*')), before)

    def test_serve_sets_any_option_by_its_name(self):
        (self.files / 'config').write_text('set = ["entry_bytes_max=5000", "apply_interval_ms=1"]')
        for name, *how in ('line', '--set', 'entry_bytes_max=5000'), ('file', '--config', self.files / 'config'):
            member = self.member(name, *how)
            self.assertIn('entry_bytes_max is 5000', self.program.attempt('put', '-c', member.address, 't', 'k', 'v' * 6000).stderr)
        for wrong in 'entry_bytes_max', 'entry_bytes_max=much', 'colour=red', 'listen=127.0.0.1:1':
            self.assertEqual(self.program.attempt('serve', self.files / 'unused', '--set', wrong).returncode, 64)

    def test_redis_clients_can_remove_data_at_the_limit_of_the_file(self):
        limit = '--set', 'state_bytes_max=2000000'
        leader = self.member('leader', *limit)
        follower = self.member('follower', '--join', leader.address, *limit)
        clients = [self.enterContext(member.redis()) for member in (leader, follower)]
        for key in 'ab':
            clients[0].ask('SET', key, 'v')
        self.assertEqual(leader.http('PUT', '/tables/t/large', 'v' * 3_000_000)[0], 204)
        wait_until('both are full', lambda: self.program.attempt('status', '-c', leader.address).stdout.count('state_bytes_max is') == 2)
        self.assertEqual([client.ask('DEL', key) for client, key in zip(clients, 'ab')], [b':1'] * 2)

    def test_a_benchmark_does_not_fill_a_small_database(self):
        member = self.member('small', '--map-size', '1MiB')
        measured = self.program.attempt('bench', '--seconds', '3', '-c', member.address)  # a busy machine may be too slow
        self.assertIn('commands at a time', measured.stdout)
        self.assertIsNone(member.status()['refusing'])

    def test_typed_keys_are_found_by_their_value(self):
        member = self.member('data')
        def output(verb, *words):
            return self.program.attempt(verb, '-c', member.address, *words).stdout
        output('put', 'typed', 'AB', 'first')
        output('put', 'typed', 'CD', 'second')
        self.assertEqual(output('get', '--key-type', 'u16', 'typed', str(0x4142)), 'first\n')
        self.assertEqual(output('ls', '--key-type', 'u8,string', 'typed', '[67]'), '[67,"D"]  "second"\n')
        output('put', 'controls', '\x7f', '\x7f')
        self.assertEqual(output('ls', '--json', 'controls').count('\\u007f'), 2)

    def test_the_log_says_when_it_leaves_calls_out(self):
        member = self.member('data')
        self.write(member, *range(101))
        member.close()
        self.assertIn('--last 101 shows all', self.program.attempt('log', member.directory).stderr)
        self.assertIn('Later calls are not shown', self.program.attempt('log', '--from', '1', member.directory).stderr)
        self.assertNotIn('not shown', self.program.attempt('log', '--last', '101', member.directory).stderr)

    def test_a_member_with_two_names_or_of_another_cluster_adds_no_figures(self):
        member, other = self.member('data'), self.member('other')
        addresses = ','.join((member.address, member.address.replace('127.0.0.1', 'localhost'), other.address))
        measured = self.program.attempt('bench', '--seconds', '1', '-c', addresses).stdout
        self.assertEqual(measured.count('disk of '), 1)

    def test_the_status_page_survives_a_lack_of_descriptors(self):
        member = self.member('data')
        host, port = member.address.split(':')
        page = self.enterContext(socket.create_connection((host, int(port)), timeout=30))
        page.sendall(b'HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n')
        self.assertTrue(page.recv(4096))
        before = resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE, (3, before[1]))
        page.sendall(b'GET /status/events HTTP/1.1\r\nHost: localhost\r\n\r\n')
        self.assertTrue(any('has no free file descriptors' in line for line in itertools.islice(page.makefile(), 50)))
        resource.prlimit(member.process.pid, resource.RLIMIT_NOFILE, before)
        self.assertIsNone(member.process.poll())


unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
