#!/usr/bin/env python3
"""A standard generator, and that of our npm package, make typed clients from a member's description.

usage: client_test.py PROGRAM DECLARED_TABLES
"""
import json
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
MODULES = HERE / 'node_modules'
GENERATOR = 'node_modules/.bin/flotilla-types'
sys.path.append(str(HERE.parent / 'cli'))
from schema_case import SchemaCase, application  # noqa: E402

# Each makes a wrong program from client.ts. The last text is a part of the compiler's error.
MISTAKES = {
    'argument_field': ('{ user: 7, city: "Rome" }', '{ user: 7, town: "Rome" }', 'town'),
    'nested_field': ('email: "007"', 'mail: "007"', 'mail'),
    'argument_type': ('user: 7,', 'user: "7",', "'string' is not assignable to type 'number'"),
    'result_field': ('user.email', 'user.phone', 'phone'),
    'result_type': ('const city: Text', 'const city: number', "to type 'number | undefined'"),
    'row_field': ('row.value.tags', 'row.value.labels', 'labels'),
    'index': ('"by_city"', '"by_age"', 'by_age'),
    'command_without_right': ('/commands/buy', '/commands/erase', '/commands/erase'),
}
RUN = '''import { run } from "./client.js";
console.log(JSON.stringify(await run(process.argv[1], process.argv[2])));'''
VALIDATE = '''import { createConfig, lint } from "@redocly/openapi-core";
const rules = ["struct", "no-unresolved-refs", "operation-operationId-unique", "operation-parameters-unique",
               "path-parameters-defined", "spec-components-invalid-map-name"];
const config = await createConfig({ rules: Object.fromEntries(rules.map((rule) => [rule, "error"])) });
for (const ref of process.argv.slice(1)) {
  for (const problem of await lint({ ref, config })) console.log(ref, problem.location[0].pointer, problem.message);
}'''


class Client(SchemaCase):
    def node(self, *words):
        return subprocess.run(['node', *words], cwd=self.files, capture_output=True, text=True, check=False)

    def setUp(self):
        super().setUp()
        (self.files / 'node_modules').symlink_to(MODULES)
        shutil.copy(HERE / 'package.json', self.files)

    def test_the_description_is_valid(self):
        member = self.filled('indexes')
        (self.files / 'typed.json').write_text(member.http('GET', '/openapi.json')[1], encoding='latin-1')
        (self.files / 'wrong.json').write_text((self.files / 'typed.json').read_text().replace('"in":', '"at":', 1))
        checked = self.node('--input-type=module', '--eval', VALIDATE, 'typed.json', 'wrong.json')
        self.assertEqual({line.split()[0] for line in checked.stdout.splitlines()}, {'wrong.json'},
                         checked.stdout + checked.stderr)

    def test_a_generated_client_works_and_refuses_mistakes(self):
        member = self.serve(application('indexes'))
        self.ask(member, 'migrate')
        self.call(member, 'store', [1, 'hall'], [1, 2, 3, {}, {}, [0, 4], ['top', [['inner', [['core', []]]]]]])
        rights = '--command save --command relocate --command buy --query * --read users --read things'
        token = self.ask(member, 'token', 'create', 'web', *rights.split()).strip()
        status, description, _ = member.http('GET', '/openapi.json', '', f'Authorization:Bearer {token}')
        self.assertEqual(status, 200, description)
        (self.files / 'api.json').write_text(description, encoding='latin-1')
        made = self.node(MODULES / '.bin/openapi-typescript', 'api.json', '-o', 'api.ts')
        self.assertEqual(made.returncode, 0, made.stdout + made.stderr)

        source = (HERE / 'client.ts').read_text()
        (self.files / 'client.ts').write_text(source)
        for name, (right, wrong, _) in MISTAKES.items():
            self.assertIn(right, source)
            (self.files / f'{name}.ts').write_text(source.replace(right, wrong))
        # One run checks all programs, because the compiler needs seconds to start.
        checked = self.node(MODULES / '.bin/tsc', '--strict', '--skipLibCheck', '--target', 'es2022',
                            '--module', 'nodenext', 'client.ts', *(f'{name}.ts' for name in MISTAKES))
        errors = {}
        for line in checked.stdout.splitlines():
            if not line.startswith(' '):
                lines = errors.setdefault(line.partition('(')[0], [])
            lines.append(line)
        self.assertEqual(sorted(errors), sorted(f'{name}.ts' for name in MISTAKES), checked.stdout + checked.stderr)
        for name, (_, _, reason) in MISTAKES.items():
            self.assertIn(reason, '\n'.join(errors[f'{name}.ts']))

        ran = self.node('--input-type=module', '--eval', RUN, f'http://{member.address}', token)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertEqual(json.loads(ran.stdout), {
            'saved': {'result': None}, 'city': 'Rome', 'refused': [422, 'sold_out'], 'emails': ['007'],
            'hasIndex': True, 'caller': 'web', 'rows': [[7, ['new']]], 'parts': ['top', 'inner', 'core']})

    def install_our_client(self):
        (self.files / 'node_modules').unlink()
        (self.files / 'package.json').write_text('{"type": "module"}')
        package = subprocess.check_output([HERE / '../../lib/typescript/pack.sh', self.files], text=True).strip()
        subprocess.run(['npm', 'install', '--offline', '--silent', package], cwd=self.files, check=True)

    def run_typed(self, name, member):
        """Compiles a program of this directory with the member's types, and runs it."""
        shutil.copy(HERE / f'{name}.ts', self.files)
        tools = HERE / '../javascript/node_modules'
        compiler = [tools / '.bin/tsc', '--strict', '--skipDefaultLibCheck', '--target', 'es2025', '--module',
                    'nodenext', '--typeRoots', tools / '@types', '--types', 'node']
        for words in [GENERATOR, member.address, 'api.ts'], [*compiler, f'{name}.ts'], [f'{name}.js', member.address]:
            ran = self.node(*words)
            self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    def test_our_client_has_true_types(self):
        member = self.serve(application('values'))
        self.ask(member, 'migrate')
        self.install_our_client()
        (self.files / 'api.json').write_text(member.http('GET', '/openapi.json')[1], encoding='latin-1')
        made = self.node(GENERATOR, 'api.json', 'from_file.ts')
        self.assertEqual(made.returncode, 0, made.stderr)
        self.run_typed('typed', member)

    def test_our_client_keeps_blobs_and_patches(self):
        member = self.serve(application('uploads'))
        self.ask(member, 'migrate')
        self.install_our_client()
        self.run_typed('uploads', member)


if not shutil.which('node') or not MODULES.is_dir():
    print('no TypeScript compiler: ./dev test typescript installs one')
    sys.exit(77)
unittest.main(argv=sys.argv[:1])
