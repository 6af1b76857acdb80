"""The rclone commands of docs/journal.md, with SeaweedFS as the S3 server. s3.sh runs this.

usage: s3_test.py PROGRAM
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import secrets
import shlex
import shutil
import socket
import subprocess
import sys
import unittest

import feed
from archive_case import PATIENCE, ROOT, ArchiveCase, archived, free_ports, repeating, wait_until

UPLOAD, FETCH = map(shlex.split, re.findall(r'^rclone (.*)', (ROOT / 'docs/journal.md').read_text(), re.MULTILINE))


def contents(archive):
    return {file.relative_to(archive): file.read_bytes() for file in archive.rglob('*') if file.is_file()}


class S3(ArchiveCase):
    def setUp(self):
        super().setUp()
        names = [f'{part}.port{kind}' for part in ('master', 'volume', 'filer', 's3') for kind in ('', '.grpc')]
        ports = dict(zip(names, free_ports(len(names))))
        secret = secrets.token_hex(16)
        remote = {'TYPE': 's3', 'PROVIDER': 'SeaweedFS', 'ENDPOINT': f'http://127.0.0.1:{ports["s3.port"]}',
                  'ENV_AUTH': 'false', 'ACCESS_KEY_ID': 'test', 'SECRET_ACCESS_KEY': secret}
        # The tools inherit no keys, proxies or configuration.
        self.environment = {'PATH': os.environ['PATH'], 'HOME': str(self.files), 'TMPDIR': str(self.files),
                            'AWS_EC2_METADATA_DISABLED': 'true', 'RCLONE_CONFIG': os.devnull, 'RCLONE_RETRIES': '1',
                            **{f'RCLONE_CONFIG_S3_{name}': value for name, value in remote.items()}}
        self.start_server(ports, secret)
        self.rclone('mkdir', 's3:bucket')

    def start_server(self, ports, secret):
        home = self.files / 'server'
        home.mkdir()
        identity = {'name': 'test', 'credentials': [{'accessKey': 'test', 'secretKey': secret}], 'actions': ['Admin']}
        (home / 'keys.json').write_text(json.dumps({'identities': [identity]}))
        options = {'dir': home, 'ip': '127.0.0.1', 'ip.bind': '127.0.0.1', 'master.telemetry': 'false',
                   'master.volumeSizeLimitMB': 16, 'volume.max': 32, 'volume.minFreeSpace': '1MiB', 's3': 'true',
                   's3.config': 'keys.json', 's3.port.iceberg': 0, 's3.localSocket': 's3.sock',
                   'filer.localSocket': 'filer.sock', **ports}
        with open(home / 'log', 'w') as log:
            server = subprocess.Popen(['weed', 'server', *(f'-{name}={value}' for name, value in options.items())],
                                      cwd=home, env=self.environment, stdout=log, stderr=log)

        def stop():
            server.kill()
            server.wait()
            for port in ports.values():  # no option moves these sockets
                for file in pathlib.Path('/tmp').glob(f'seaweedfs-*-{port}.sock'):
                    file.unlink()
        self.addCleanup(stop)

        def listens():
            self.assertIsNone(server.poll(), (home / 'log').read_text())
            with socket.socket() as probe:
                return probe.connect_ex(('127.0.0.1', ports['s3.port'])) == 0
        wait_until('the S3 server listens', listens)

    def rclone(self, *words):
        done = subprocess.run(['rclone', *words], cwd=self.files, env=self.environment, capture_output=True, text=True,
                              timeout=3 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)

    def upload(self, members):
        self.assertIn('/mnt/archive', UPLOAD)

        def copy(member):
            self.rclone(*(member.archive if word == '/mnt/archive' else word for word in UPLOAD))
        with concurrent.futures.ThreadPoolExecutor(len(members)) as pool:
            list(pool.map(copy, members))

    def fetch(self):
        fetched = self.vacant('fetched')
        self.rclone(*FETCH)
        return fetched

    def test_one_bucket_takes_the_archives_of_running_members_and_restores_their_data(self):
        members = self.cluster(self.program, ['n1', 'n2', 'n3'], '--set', 'journal_interval=300ms',
                               '--set', 'journal_backup_interval=2s')
        numbers = itertools.count()

        def write():
            number = next(numbers)
            with contextlib.suppress(ConnectionError):  # a busy machine can cause an election
                feed.command(members[number % 3], 'put', 't', number % 100, number)
        with repeating(write):
            for count, member in enumerate(members, 1):
                wait_until('it has more backups', lambda: len(list(member.archive.glob('*/*/*.backup'))) >= count)
                position, _ = feed.state(member)
                archived(member, position.index)
                self.upload(members)
                self.assertEqual(self.restore(self.fetch(), '--index', position.index), position)
        self.ask(members[0], 'put', 't', 'last', 'value')
        rows = self.rows(members[0])
        self.assertGreater(len(rows), 1)
        for member in members:
            member.wait()
            archived(member)
        for member in members:
            member.kill()
        self.upload(members)
        written = {name: data for member in members for name, data in contents(member.archive).items()
                   if name.suffix in ('.journal', '.backup') or name.name == 'succession'}
        for member in members:
            shutil.rmtree(member.directory)
            shutil.rmtree(member.archive)

        fetched = self.fetch()
        self.assertCountEqual(contents(fetched), written)
        self.assertTrue(contents(fetched) == written, 'a file has changed after its upload')
        self.assertEqual(self.restore(fetched).index, self.only_span(fetched)['last_index'])
        self.assertEqual(self.rows(self.member('restored')), rows)


unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
