#!/usr/bin/env python3
"""Secrets, owners and locks, as other users and containers have them. Needs root, and mounts in a namespace of its own.

usage: DECLARED_TABLES=PROGRAM host_test.py FLOTILLA
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from program_case import Member, Program, ProgramCase, wait_until

USER = 7481
GROUP = 2000
AS_SERVICE = f'setpriv --reuid {USER} --regid {USER} --groups {GROUP}'


def shell(line):
    subprocess.run(line, shell=True, check=True)


class Host(ProgramCase):
    def setUp(self):
        super().setUp()
        self.scripts = self.files
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir='/tmp')))  # TMPDIR may be private
        self.files.chmod(0o755)
        self.home = self.files / 'home'
        self.home.mkdir(0o700)
        os.chown(self.home, USER, USER)
        self.service = self.behind(AS_SERVICE)

    def behind(self, prefix, path=None):
        """The program, started by `prefix`. Descriptors let it reach files whose directories it may not enter."""
        script = self.scripts / f'program{len(list(self.scripts.iterdir()))}'
        script.write_text(f'''#!/bin/sh
            if [ -n "$FLOTILLA_REACHED" ]; then
              chmod 666 "$FLOTILLA_REACHED"; exec 7<>"$FLOTILLA_REACHED"; FLOTILLA_REACHED=/proc/self/fd/7
            fi
            exec {prefix} /proc/self/fd/8 "$@" 8<"{path or self.program.path}"''')
        script.chmod(0o755)
        return Program(script)

    def serve(self, program, name='member', *options):
        member = self.enterContext(Member(program, self.home / name, *options))
        member.wait()
        return member

    def mount(self, words, place):
        place.mkdir(exist_ok=True)
        shell(f'mount {words} {place}')
        self.addCleanup(shell, f'umount -l {place}')
        return place

    def read_only(self, directory):
        return self.mount(f'--bind -o ro {directory}', self.files / f'{directory.name}-mounted')

    def secret(self, path, mode, user=0, group=0):
        path.parent.mkdir(0o755, exist_ok=True)
        self.program.run('secret', path)
        os.chown(path, user, group)
        path.chmod(mode)
        return path

    def complaint(self, *options):
        """What the service says about its files. Its directory cannot exist, so it ends in any case."""
        done = self.service.attempt('serve', '/dev/null/unused', '--listen', '127.0.0.1:0', *options)
        self.assertEqual(done.returncode, 1)
        return ' '.join(done.stderr.split())

    def check_accepted(self, secret):
        member = self.serve(self.service, f'member{len(list(self.home.iterdir()))}', '--secret', secret)
        member.run('status', '--secret', secret)
        self.assertNotIn('not secret', self.complaint('--http-token', secret))
        return member

    def follow_advice(self, text):
        shell(re.search(r'(?:Run|run as root): ((?:(?:chown|chmod) (?:-R )?[\d:]+ \S*[^\s.](?: && )?)+)', text)[1])

    def files_of_root(self):
        return [path for path in self.home.rglob('*') if path.lstat().st_uid == 0 and path.suffix != '.log']

    def test_a_secret_that_root_has_given_to_a_group_is_accepted(self):
        self.check_accepted(self.secret(self.files / 'secret', 0o440, 0, GROUP))
        self.check_accepted(self.secret(self.files / 'on-a-volume', 0o660, USER, GROUP))

    def test_a_secret_of_kubernetes_is_accepted_and_read_again_after_an_update(self):
        volume = self.mount('-t tmpfs -o mode=1777 tmpfs', self.files / 'volume')
        self.secret(volume / '..1/secret', 0o644)
        (volume / '..data').symlink_to('..1')
        (volume / 'secret').symlink_to('..data/secret')
        secret = self.read_only(volume) / 'secret'
        member = self.check_accepted(secret)
        self.secret(volume / '..2/secret', 0o644)
        (volume / '..data_tmp').symlink_to('..2')
        (volume / '..data_tmp').rename(volume / '..data')
        shutil.rmtree(volume / '..1')
        wait_until('the new secret works', lambda: self.program.attempt(
            'status', '-c', member.address, '--secret', secret).returncode == 0)

    def test_secrets_of_docker_are_accepted(self):
        volume = self.mount('-t tmpfs tmpfs', self.files / 'volume')
        self.secret(volume / 'secret', 0o444)
        self.check_accepted(self.read_only(volume) / 'secret')
        self.mount('-t tmpfs -o mode=755 tmpfs', pathlib.Path('/run'))
        self.check_accepted(self.secret(pathlib.Path('/run/secrets/cluster'), 0o444))
        writable = self.secret(pathlib.Path('/run/secrets/open'), 0o666)
        self.assertIn('may change it', self.complaint('--secret', writable))

    def test_a_secret_in_a_private_directory_is_accepted(self):
        self.check_accepted(self.secret(self.home / 'secret', 0o644, USER, USER))

    def test_an_exposed_secret_is_refused_with_advice_that_works(self):
        shared_group = 1  # `daemon` or `bin`
        for mode, user, group in (0o644, 0, 0), (0o604, USER, USER), (0o640, USER, shared_group), (0o600, 0, 0):
            secret = self.secret(self.files / f'secret{mode}', mode, user, group)
            self.assertIn(f'{mode:04o}', self.complaint('--certificate', secret, '--key', secret))
            self.assertIn(f'{mode:04o}', self.complaint('--redis-password', secret))
            self.follow_advice(self.complaint('--secret', secret))
            self.check_accepted(secret)

    def test_a_read_only_view_of_the_machine_hides_no_secret_and_gets_no_chmod(self):
        for mode in 0o644, 0o400:
            self.secret(self.files / f'etc/secret{mode}', mode)
        for secret in self.read_only(self.files / 'etc').iterdir():
            for option in '--secret', '--http-token':
                said = self.complaint(option, secret)
                self.assertIn('mounted read-only', said)
                self.assertNotIn('chmod', said)

    def test_no_verb_leaves_a_file_of_root_to_the_service(self):
        member = self.serve(self.service)
        self.write(member, 'first')
        member.close()
        member.start(self.program)
        member.wait()
        self.write(member, 'second')
        member.run('compact')
        member.run('backup', self.home / 'backup')
        member.kill()
        self.assertEqual(self.files_of_root(), [self.home / 'backup'])
        backup = (self.home / 'backup').rename(self.files / 'backup')
        directory = member.directory
        for words in (['doctor', directory], ['log', directory], ['replay', directory, self.home / 'replayed'],
                      ['restore', backup, self.home / 'restored'], ['skip', '--yes', '4711-9f3a01c26b7c', directory]):
            self.program.run(*words)
            self.assertEqual(self.files_of_root(), [], words)
        for name in 'member', 'replayed', 'restored':
            self.assertEqual(self.serve(self.service, name).http('GET', '/tables/t/second')[1], 'value of second')

    def test_the_service_starts_after_root_has_recovered_its_member(self):
        member = self.serve(self.service)
        other = self.serve(self.service, 'other', '--join', member.address)
        self.wait_for_voters(member, 2)
        for one in member, other:
            one.kill()
        self.program.run('recover', '--yes', member.directory)
        self.assertEqual(self.files_of_root(), [])
        self.write(self.serve(self.service), 'key')

    def test_the_service_starts_after_root_has_used_a_volume_that_belongs_to_a_group(self):
        shell(f'install -d -o 0 -g {GROUP} -m 2770 {self.home}/volume')
        for program in self.service, self.program, self.service:
            self.serve(program, 'volume').close()

    def test_root_without_capabilities_keeps_its_files(self):
        self.home.chmod(0o777)
        weak = self.behind('setpriv --bounding-set -dac_override,-dac_read_search')
        self.write(self.serve(weak), 'key')

    def test_files_of_root_get_an_error_with_the_owner_and_the_repair(self):
        member = self.serve(self.service)
        member.close()
        for name in 'LOCK', 'node', 'log', 'log/synced', 'state/', 'state/data.mdb', 'state/checkpoint', '.':
            os.chown(member.directory / name, 0, 0)
            if name != '.':
                self.assertIn(f'chown -R {USER}:{USER}', self.program.run('doctor', member.directory))
            said = self.service.attempt('serve', member.directory, '--listen', member.address).stderr
            self.assertIn('belongs to the user root (0)', said, name)
            self.follow_advice(said)
        self.serve(self.service)

    def test_a_lock_names_a_process_of_another_container_as_such(self):
        container = self.behind('unshare --pid --fork --kill-child')
        member = self.serve(container)
        for program in container, self.program:
            for words in (['serve'], ['doctor'], ['recover', '--yes'], ['skip', '--yes', '4711-9f3a01c26b7c']):
                done = program.attempt(*words, member.directory)
                self.assertIn('process 1 of another container', ' '.join((done.stdout + done.stderr).split()))

    def test_doctor_reads_a_running_member_that_has_its_own_process_id(self):
        container = self.behind('env VERSION=indexes unshare --pid --fork --kill-child', os.environ['DECLARED_TABLES'])
        member = self.serve(container)
        self.assertEqual(member.http('POST', '/commands/fill', '[10]')[0], 200)
        self.program.run('migrate', '-c', member.address)
        inside, outside = (json.loads(one.run('doctor', '--json', member.directory))
                           for one in (container, self.program))
        self.assertIn('by_email', str(inside['content']))
        self.assertEqual(inside['content'], outside['content'])
        self.assertEqual(member.http('POST', '/commands/fill', '[20]')[0], 200)

    def memory_warning(self, cgroup, mount, limits, *options):
        """What a member logs if its /proc describes a cgroup with these files. `mount` has {} for the mount point."""
        place = pathlib.Path(tempfile.mkdtemp(dir=self.files))
        mounts = '1 1 8:1 / / rw - ext4 /dev/sda rw\n2 1 0:2 ' + mount.format(rf'{place}/c\040groups')
        files = {'cgroup': cgroup, 'mountinfo': mounts} | {f'c groups/{name}': text for name, text in limits.items()}
        for name, text in files.items():
            (place / name).parent.mkdir(parents=True, exist_ok=True)
            (place / name).write_text(f'{text}\n')
        binds = ''.join(f'mount --bind {place}/{name} /proc/$$/{name}; ' for name in ('cgroup', 'mountinfo'))
        with Member(self.behind(f"unshare --mount sh -ec '{binds}exec \"$@\"' sh"), place / 'data', *options) as member:
            member.wait()
            return ''.join(line for line in member.log.read_text().splitlines() if 'its cgroup' in line)

    def test_a_member_warns_if_its_options_exceed_the_memory_of_its_cgroup(self):
        v2 = '0::/pod/db', '/ {} rw shared:4 - cgroup2 cgroup2 rw'
        v1 = '5:cpu:/other\n4:blkio,memory:/pod/db\n0::/', '/pod {} rw - cgroup cgroup rw,blkio,memory'
        small, large = 1024 << 20, 1760 << 20
        for system, limits in [(v2, {'pod/db/memory.max': small, 'pod/memory.max': 'max'}),
                               (v2, {'pod/memory.max': small, 'pod/db/memory.max': large}),
                               (v2, {'pod/memory.high': small, 'pod/memory.max': large, 'pod/db/memory.high': 'max'}),
                               (('0::/', v2[1]), {'memory.max': small}),
                               (v1, {'db/memory.limit_in_bytes': small}),
                               (v1, {'memory.limit_in_bytes': small, 'db/memory.limit_in_bytes': 2**63 - 4096}),
                               (v1, {'db/memory.stat': f'cache 0\nhierarchical_memory_limit {small}'})]:
            self.assertRegex(self.memory_warning(*system, limits),
                             f'use 1760 MiB .* allows 1024 MiB .*groups/{list(limits)[0]}')
        self.assertEqual(self.memory_warning(*v2, {'memory.max': large, 'other/memory.max': small}), '')
        self.assertEqual(self.memory_warning('4:memory:/elsewhere', v1[1], {'memory.limit_in_bytes': small}), '')
        self.assertEqual(self.memory_warning(*v2, {'memory.max': small}, '--set', 'client_memory_bytes_max=128MiB'), '')
        more = '--write-buffer', '64MiB', '--journal', self.files / 'archive'
        self.assertIn('use 2176 MiB', self.memory_warning(*v2, {'memory.max': large}, *more))


if __name__ == '__main__':
    if 'HAS_OWN_MOUNTS' not in os.environ:
        trial = 'unshare --mount --pid --fork setpriv --reuid 1 true'
        if os.geteuid() != 0 or subprocess.run(trial, shell=True).returncode != 0:
            print('skipped, because this needs root and namespaces')
            sys.exit(0 if 'FLOTILLA_MUTANT' in os.environ or 'FLOTILLA_REACHED' in os.environ else 77)
        os.execvpe('unshare', ['unshare', '--mount', sys.executable, *sys.argv], os.environ | {'HAS_OWN_MOUNTS': '1'})
    os.umask(0o022)
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
