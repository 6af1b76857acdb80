#!/usr/bin/env python3
"""Tokens end on time although a clock is wrong, and programs follow their rotation.

usage: token_expiry_test.py FLOTILLA CLOCK_LIBRARY
"""
import json
import subprocess
import sys
import time
import unittest

from program_case import Member, ProgramCase, wait_until

HOUR = 3600


class TokenExpiry(ProgramCase):
    def with_wrong_clock(self, error: int) -> tuple[list[Member], Member]:
        """Returns two members with right clocks, and a third one."""
        first = self.member('first')
        second = self.member('second', '--join', first.address)
        program = self.program.at(int(time.time()) + error, sys.argv[2], self.files)
        wrong = self.enterContext(Member(program, self.files / 'wrong', '--join', first.address))
        wrong.wait()
        self.wait_for_voters(first, 3)
        self.write(first, 'key')
        wait_until('it knows the other clocks', lambda: abs(wrong.status()['clock_ahead_ms']) > 1000 * HOUR)
        return [first, second], wrong

    def token(self, member: Member, name: str, *words: str) -> str:
        return member.run('token', 'create', name, '--read', 't', *words).strip()

    def read(self, member: Member, token: str) -> int:
        return member.http('GET', '/tables/t/key?consistency=local', '', f'Authorization:Bearer {token}')[0]

    def test_a_clock_that_is_ahead_ends_no_token(self) -> None:
        right, wrong = self.with_wrong_clock(2 * HOUR)
        brief, lasting = (self.token(right[0], span, '--lifetime', span) for span in ('1h', '3h'))
        issuer = self.token(right[0], 'web', '--command', 'flotilla:sign_in')
        answer = right[0].http('POST', '/sign-ins', json.dumps({'user': 'u', 'seconds': HOUR}),
                               f'Authorization:Bearer {issuer}')
        tokens = brief, json.loads(answer[1])['token'], lasting
        self.assertEqual([self.read(wrong, token) for token in tokens], [200, 200, 200])
        # After a restart without the others, nothing says that its clock is wrong, but nothing confirms it either.
        wrong.close()
        for member in right:
            member.kill()
        wrong.start(wrong.program)
        wait_until('it serves', wrong.serves)
        self.assertEqual([self.read(wrong, token) for token in tokens], [503, 503, 200])

    def test_a_clock_that_is_behind_prolongs_no_token_on_a_partitioned_member(self) -> None:
        right, wrong = self.with_wrong_clock(-2 * HOUR)
        begun = time.monotonic()
        token = self.token(right[0], 'brief', '--lifetime', '8s')
        self.assertEqual(self.read(wrong, token), 200)
        for member in right:
            member.kill()
        wait_until('it has expired', lambda: self.read(wrong, token) == 401)
        self.assertGreater(time.monotonic() - begun, 7.9)

    def test_programs_read_their_token_file_again(self) -> None:
        member = self.member('member', '--journal', self.files / 'archive')
        member.run('consumer', 'create', 'feed', '--table', 't')
        file = self.files / 'token'
        file.write_text(self.token(member, 'reader', '--consume', 'feed'))
        readers = {}
        for words in ('follow', 'feed'), ('watch', 't'):
            output = self.files / words[0]
            readers[output] = self.enterContext(subprocess.Popen(
                [self.program.path, *words, '-c', member.address, '--token', file], env=self.program.environment,
                stdout=self.enterContext(output.open('w'))))
            self.addCleanup(readers[output].kill)

        def all_get(key: str) -> None:
            self.write(member, key)
            wait_until(f'all have {key}', lambda: any(reader.poll() is not None for reader in readers.values()) or all(
                key in output.read_text() for output in readers))
            self.assertEqual([reader.poll() for reader in readers.values()], [None, None])
        all_get('before')
        old = file.read_text()
        file.write_bytes(member.run('token', 'rotate', 'reader', '--overlap', '3s').strip().encode() + b'\r\n')
        wait_until('the old token has ended', lambda: self.read(member, old) == 401)
        all_get('after')
        member.run('token', 'revoke', 'reader')
        self.assertEqual([reader.wait(60) for reader in readers.values()], [1, 1])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
