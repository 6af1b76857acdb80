"""What the tests of declared tables share. Their arguments: the program `flotilla`, and that of declared_tables.cpp."""
import json
import subprocess
import sys

from program_case import Member, Program, ProgramCase, wait_until

USERS = 1000


def application(version=''):
    return Program(sys.argv[2], {'VERSION': version})


class SchemaCase(ProgramCase):
    def serve(self, program, name='data', *options):
        """The tests look at what holds before and during each step, so they begin the steps themselves."""
        member = self.enterContext(Member(program, self.files / name, '--auto-migrate=false', *options))
        member.wait()
        return member

    def restart(self, member, program):
        member.close()
        member.start(program)
        member.wait()

    def ask(self, member, verb, *words):
        """Runs a verb of the installed program, which has no declarations."""
        return self.program.run(verb, '-c', member.address, *words)

    def call(self, member, name, *arguments):
        status, body, _ = member.http('POST', f'/commands/{name}', json.dumps(arguments))
        self.assertEqual(status, 200, body)

    def filled(self, version=''):
        member = self.serve(application('' if version == 'indexes' else version))
        self.call(member, 'fill', USERS)
        if version == 'indexes':
            self.restart(member, application(version))
        self.ask(member, 'migrate')
        return member

    def begin_slow_step(self, member):
        """Returns when the first step runs, at one row per second. It keeps that pace until the ticks end."""
        self.call(member, 'tick', '0')
        caller = subprocess.Popen([self.program.path, 'migrate', '-c', member.address, '--rows-per-second', '1'],
                                  env=self.program.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  text=True)
        with caller:
            try:
                progress = caller.stderr.readline()
            finally:
                caller.kill()
        self.call(member, 'tick', '100')
        return progress

    def finish_step(self, member):
        self.call(member, 'tick', '-1')
        self.wait_for_step(member)

    def wait_for_step(self, member):
        wait_until('the step has ended', lambda: all(step['state'] != 'running' for step in member.status()['steps']))
