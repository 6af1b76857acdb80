#!/usr/bin/env python3
"""A CMake project fetches the core from a git URL, and runs the README's program through a killed leader.

usage: core.py [CMAKE_ARGUMENT...]
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tests/formats'))
from program import free_ports, require, wait_until  # noqa: E402


def member_source():
    """Adds what the README asks for to replicate its program. It then greets once for each line of its input."""
    text = re.search(r'```cpp\n(.*?)```', (ROOT / 'README.md').read_text(), re.S)[1]
    for old, new in (
            ('int main() {', 'int main(int, char** words) {'),
            ('  auto db = ', '  options.listen = words[1];\n  options.cluster = {words[2], words[3], words[4]};\n'
                             '  auto db = '),
            ('  const long visit = ', '  if (!db.wait_ready(3)) return 1;\n'
                                      '  for (std::string line; std::cout << std::flush, getline(std::cin, line);) {\n'
                                      '  if (line == "leads") {\n'
                                      '    std::cout << (db.status().role == flotilla::Role::leader) << "\\n";\n'
                                      '    continue;\n  }\n  const long visit = ')):
        require(text.count(old) == 1, f'the program of README.md has no line with "{old}"')
        text = text.replace(old, new)
    return text + '}\n'


def build(work):
    # A repository with the files as they are now, even if they are not committed.
    git = ['git', '-C', work / 'repository', '-c', 'user.name=test', '-c', 'user.email=test@example.org']
    subprocess.check_call(['git', 'init', '--quiet', '--initial-branch=main', work / 'repository'])
    subprocess.check_call([*git, f'--work-tree={ROOT}', 'add', '--all'])
    subprocess.check_call([*git, 'commit', '--quiet', '--no-gpg-sign', '-m', 'test'])
    shutil.copytree(ROOT / 'tests/install/core', work / 'project')
    (work / 'project/member.cpp').write_text(member_source())
    begin = time.monotonic()
    subprocess.check_call(['cmake', '-G', 'Ninja', '-S', work / 'project', '-B', work / 'build',
                           f'-DFETCH=file://{work}/repository', *sys.argv[1:]])
    subprocess.check_call(['ninja', '-C', work / 'build', '-j', os.environ.get('JOBS', '2')])
    print(f'core: built in {time.monotonic() - begin:.0f} s', flush=True)


def check_dependencies(work):
    found = json.loads((work / 'build/_deps/flotilla-build/meson/meson-info/intro-dependencies.json').read_text())
    used = ' '.join(one['name'] for one in found) + subprocess.check_output(['ldd', work / 'build/member'], text=True)
    require('lmdb' in used and not re.search('(?i)lua|sqlite|cli11|toml', used), f'the core uses: {used}')


def ask(member, line):
    member.stdin.write(line + '\n')
    member.stdin.flush()
    return member.stdout.readline().strip()


def survive_a_killed_leader(work):
    addresses = [f'127.0.0.1:{port}' for port in free_ports(3)]
    members, visits = [], iter(range(1, 100))

    def start(number):
        (work / str(number)).mkdir(exist_ok=True)
        return subprocess.Popen([work / 'build/member', addresses[number], *addresses], cwd=work / str(number),
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def greet(member):
        answer, wanted = ask(member, 'greet'), f'hello, visit number {next(visits)}'
        require(answer == wanted, f'a member says "{answer}" instead of "{wanted}"')

    def leaders():
        return [number for number, member in enumerate(members) if ask(member, 'leads') == '1']

    try:
        members += map(start, range(3))
        for member in members:
            greet(member)
        leader = wait_until('a member leads', leaders)[0]
        members[leader].kill()
        members[leader].wait()
        for member in members[:leader] + members[leader + 1:]:
            greet(member)
        members[leader] = start(leader)
        greet(members[leader])
    finally:
        for member in members:
            member.kill()
            member.wait()


with tempfile.TemporaryDirectory() as folder:
    for step in (build, check_dependencies, survive_a_killed_leader):
        step(Path(folder))
print('core: ok')
