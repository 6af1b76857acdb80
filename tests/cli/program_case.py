"""What the tests of the program `flotilla` share. Its path is their first argument."""
import pathlib
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / 'formats'))
from program import Member, Program, free_ports, wait_until


class ProgramCase(unittest.TestCase):
    def setUp(self):
        self.program = Program(sys.argv[1])
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.keys = []

    def member(self, name, *options):
        member = self.enterContext(Member(self.program, self.files / name, *options))
        member.wait()
        return member

    def write(self, member, *keys):
        for key in keys:
            self.assertEqual(member.http('PUT', f'/tables/t/{key}', f'value of {key}')[0], 204)
        self.keys += keys

    def wait_for_voters(self, member, count):
        wait_until('all vote', lambda: [one['voter'] for one in member.status()['members']] == [True] * count)

    def refusal(self, *words):
        done = self.program.attempt(*words)
        self.assertNotEqual(done.returncode, 0)
        return ' '.join(done.stderr.split())
