#!/usr/bin/env python3
"""Flags, variables, TOML and CONFIG SET read the same values, and none is dropped without a word."""
import subprocess
import sys
import unittest

from program_case import Program, ProgramCase, free_ports

MEMORY = 'client-memory-max-bytes'


class Settings(ProgramCase):
    def file(self, text, encoding='utf-8', name='member.toml'):
        (self.files / name).write_bytes(text.encode(encoding))
        (self.files / name).chmod(0o600)
        return self.files / name

    def memory_of(self, member):
        with member.redis() as client:
            return int(client.ask('CONFIG', 'GET', MEMORY)[1])

    def test_a_size_is_the_same_everywhere(self):
        ways = [['--client-memory-bytes-max', '1.5GiB'], ['--set', 'client-memory-bytes-max = 1536 MB'],
                ['--config', self.file('client_memory_bytes_max = "1.5GiB"\r\n', name='a')],
                ['--config', self.file('[set]\nclient_memory_bytes_max = "1.5GiB"', 'utf-8-sig', 'b')],
                ['--config', self.file('set = ["client_memory_bytes_max=1GiB"]'), '--client-memory-bytes-max=1.5G']]
        for number, words in enumerate(ways):
            member = self.member(str(number), *words)
            self.assertEqual(self.memory_of(member), 1536 << 20, words)
        with member.redis() as client:
            client.ask('CONFIG', 'SET', MEMORY, '1.5MiB', 'slowlog-log-slower-than', '2s')
            self.assertEqual(client.ask('CONFIG', 'GET', 'slowlog-log*')[1], b'2000000')
        self.assertEqual(self.memory_of(member), 1536 << 10)

    def test_a_duration_has_its_unit(self):
        for words in (['--election-timeout', '2h'], ['--set', 'election_timeout=120min'],
                      ['--config', self.file('election-timeout = "7200s"')]):
            self.assertIn('is 7200000 ms', self.refusal('serve', self.files / 'data', *words))
        self.assertIn('such as 500ms', self.refusal('serve', self.files / 'data', '--set', 'election_timeout=5'))
        nobody = f'127.0.0.1:{free_ports(1)[0]}'
        self.assertIn('After 0.1 s', self.refusal('status', '-c', nobody, '--wait', '--timeout', '100ms'))

    def test_a_wrong_value_is_refused_with_its_file_and_line(self):
        for line, said in (('map-size = "1,5GiB"', 'a size such as'), ('trailing-entries = -1', 'a whole number'),
                           ('cluster = "127.0.0.1:1; 127.0.0.1:2"', 'address'), ('map_sise = 1', 'unknown option'),
                           ('set = ["entry_bytes_max=lots"]', 'a size such as'), ('plain_text = false', 'twice')):
            file = self.file(f'plain-text = true\n{line}')
            self.assertRegex(self.refusal('serve', self.files / 'data', '--config', file), f'toml, line 2: .*{said}')
        file = self.file('[set]\npriority = 1\napply_interval = "2x"')
        self.assertIn('line 3', self.refusal('serve', self.files / 'data', '--config', file))

    def test_a_file_that_is_not_utf8_is_refused_and_never_gives_another_secret(self):
        digits = '0123456789abcdef' * 4
        serve = 'serve', self.files / 'data', '--listen', f'127.0.0.1:{free_ports(1)[0]}'
        for words, text in (([*serve, '--config'], '# é\nplain-text = true'), ([*serve, '--tables'], '// é\n{}'),
                            ([*serve, '--secret'], f'# é\n{digits}'), ([*serve, '--http-token'], f'é{digits}'),
                            ([*serve, '--redis-password'], f'é{digits}'), (['ls', '-c', serve[3], '--token'], 'é')):
            for encoding, cause in ('utf-16', 'UTF-16'), ('utf-16le', 'UTF-16'), ('cp1252', 'not UTF-8'):
                with self.subTest(option=words[-1], encoding=encoding):
                    said = self.refusal(*words, self.file(text, encoding, 'saved'))
                    self.assertRegex(said, f'saved[,:] line 1: .*{cause}.*Save the file as UTF-8')
                    self.assertNotIn(digits, said)

    def test_a_setting_without_effect_is_named(self):
        member = self.member('data', '--map-size', '1GiB', '--set', 'map_size=2GiB', '--set', 'sync_interval=1s',
                             '--config', self.file('set = ["priority=1"]'))
        self.assertEqual(member.log.read_text().count('has no effect'), 3)
        with member.redis() as client:
            for name, value in ('notify-keyspace-event', 'Ex'), ('timeout', -1), ('maxclient', 5), (MEMORY, 'lots'):
                self.assertRegex(client.ask('CONFIG', 'SET', 'slowlog-max-len', 1, name, value), b'^-ERR')
            self.assertEqual(client.ask('CONFIG', 'GET', 'slowlog-max-len', 'maxclients'), [b'slowlog-max-len', b'128'])
            self.assertEqual(client.ask('CONFIG', 'SET', 'timeout', 0, 'save', ''), b'+OK')

    def test_each_address_of_a_list_works_or_the_list_is_refused(self):
        self.program.run('secret', self.files / 'secret')
        member = self.member('data', '--secret', self.files / 'secret')
        secret = self.file((self.files / 'secret').read_text().replace('\n', '\r\n'), 'utf-8-sig', 'from windows')
        nobody = f'127.0.0.1:{free_ports(1)[0]}'
        program = Program(self.program.path, {'FLOTILLA': f'{nobody}, {member.address}\r', 'FLOTILLA_SECRET': secret})
        program.run('put', 'names', 'Zoë Müller', '東京')
        self.assertEqual(program.run('ls', 'names').encode('latin-1').decode(), '"Zoë Müller"  "東京"\n')
        program.environment['FLOTILLA'] = f'{member.address}, db2'
        self.assertRegex(program.attempt('ls').stderr, 'FLOTILLA: .*db2')

    def test_ramfs_has_room_and_a_link_local_address_keeps_its_scope(self):
        apart = ['unshare', '--map-root-user', '--mount', '--net', 'sh', '-ec']
        prepare = 'mount -t ramfs none "$1"; ip link set lo up; ip address add fe80::1/64 dev lo nodad\n'
        words = [self.program.path, self.files]
        if subprocess.run([*apart, prepare, *words], capture_output=True).returncode != 0:
            self.skipTest('it needs namespaces and IPv6')
        script = '''export FLOTILLA='[fe80::1%lo]:7481'
                    "$0" serve "$1/data" --listen "$FLOTILLA" --plain-text & trap 'kill $!' EXIT
                    "$0" status --wait --timeout 1min; "$0" put t k v'''
        said = subprocess.check_output([*apart, prepare + script, *words], text=True, env=self.program.environment)
        self.assertIn('listens at [fe80::1%lo]:7481', said)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
