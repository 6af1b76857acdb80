"""What the tests with the program of fatal_commands.cpp share."""
import json
import subprocess

from program_case import Member, ProgramCase, wait_until

ID = r'\d+-[0-9a-f]{12}'


def output_of_this_run(member):
    return member.log.read_bytes()[member.log_begin:].decode()


class FatalCase(ProgramCase):
    def cluster(self, *options, first_program=None):
        first = self.enterContext(Member(first_program or self.program, self.files / 'first', *options))
        first.wait()
        members = [first, *(self.member(name, '--join', first.address, *options) for name in ('second', 'third'))]
        self.wait_for_voters(first, 3)
        self.write(first, 'before')
        self.wait_for_all(members)
        return members

    def wait_for_all(self, members):
        """Returns the status as one line. Other tests may fill the disk, so the cluster may be degraded."""
        ran = self.program.attempt('status', '--wait', '--timeout', '50s', '-c', members[0].address)
        self.assertIn(ran.returncode, (0, 1), ran.stdout + ran.stderr)
        return ' '.join(ran.stdout.split())

    def call_beside(self, member, *words):
        """The caller waits and retries, so it may put further copies of its request into the log."""
        caller = subprocess.Popen([self.program.path, 'call', '-c', member.address, *words], text=True,
                                  env=self.program.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(caller.communicate)
        self.addCleanup(caller.kill)
        return caller

    def doctor(self, member):
        return json.loads(self.program.attempt('doctor', '--json', member.directory).stdout)

    def entry_that_hangs(self, member):
        def hanging():
            running = self.doctor(member)['unfinished']
            return running and running['command'] == 'hang' and running['entry']
        return wait_until('the member hangs', hanging)

    def check_whole(self, members, *skipped_keys):
        self.write(members[-1], f'after{len(self.keys)}')
        for member in members:
            for key in self.keys:
                self.assertEqual(member.http('GET', f'/tables/t/{key}')[:2], (200, f'value of {key}'))
            for key in skipped_keys:
                self.assertEqual(member.http('GET', f'/tables/t/{key}')[0], 404)
        members[0].run('compare')
