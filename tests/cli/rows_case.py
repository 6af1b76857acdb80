"""What the tests of `import` and `export` share. Their arguments are those of schema_case.py."""
import json
import subprocess

from schema_case import SchemaCase, application

HEADER = 'id,First Name,cents,rate,paid,due'


def payments(count):
    return HEADER + '\n' + ''.join(f'{n},name {n},1,0.5,yes,2026-12-18\n' for n in range(count))


class RowsCase(SchemaCase):
    def start(self, name='data', *options, version='payments'):
        self.to = self.serve(application(version), name, *options)
        self.ask(self.to, 'migrate')
        return self.to

    def verb(self, verb, *words, given=b'', **options):
        given = given.encode() if isinstance(given, str) else given
        return subprocess.run([self.program.path, verb, *map(str, words)], input=given, capture_output=True,
                              env={**self.program.environment, 'FLOTILLA': self.to.address}, **options)

    def output(self, *words, given=b''):
        done = self.verb(*words, given=given)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def load(self, table, given, *options):
        return self.output('import', table, '-', *options, given=given).decode()

    def refused(self, table, given, *options):
        done = self.verb('import', table, '-', *options, given=given)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr.decode()

    def rows(self, table):
        return {row['key']: row['value'] for row in map(json.loads, self.output('export', table).splitlines())}
