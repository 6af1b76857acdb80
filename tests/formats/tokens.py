#!/usr/bin/env python3
"""The tokens and consumers of release 1.2: their golden files, and how members of release 1.1 treat them.

usage: tokens.py PROGRAM [--record | PROGRAM_OF_1.1]
"""
import contextlib
import json
import pathlib
import sys
import tarfile
import tempfile

from program import Member, Program, require, wait_until

GOLDEN = pathlib.Path(__file__).with_name('tokens.tar.xz')


def status_of(member, token, method='GET', path='/tables/t/k'):
    return member.http(method, path, '', f'Authorization:Bearer {token.strip()}')[0]


def names_of_tokens(member):
    return [one['name'] for one in json.loads(member.run('token', 'list', '--json'))]


def ask_for_sign_in(member, seconds=3600, user='a/b'):
    return member.http('POST', '/sign-ins', json.dumps({'issuer': 'plain', 'user': user, 'seconds': seconds}))


def sign_in(member, *terms):
    return json.loads(ask_for_sign_in(member, *terms)[1])['token']


def end_sign_ins(member):
    """Leaves none, because it would expire while the golden files age."""
    check_all([member], [sign_in(member)], 204, 'PUT')
    check_all([member], [sign_in(member)], 204, 'DELETE', '/sign-in')
    member.run('token', 'sign-out', 'plain', '--user', 'a/b')
    member.run('token', 'sign-out', 'mortal')
    sign_in(member, 1)
    wait_until('the sign-in is removed', lambda: '~sweep' not in member.run('export', 'flotilla:tokens'))


def make_tokens(member):
    """Returns a token of the first form, and newer ones. Each has written a row."""
    def create(*words):
        return member.run('token', 'create', *words, '--write', 't')
    tokens = [create('plain'), create('rotated'), member.run('token', 'rotate', 'rotated', '--overlap', '36500d'),
              create('mortal', '--lifetime', '36500d'), create('watcher', '--monitor', '--consume', 'c')]
    create('expired', '--lifetime', '1ms')
    create('revoked', '--lifetime', '1h')
    member.run('token', 'revoke', 'revoked')
    member.run('consumer', 'create', 'c', '--table', 't')
    wait_until('the token has expired', lambda: 'expired' not in names_of_tokens(member))
    end_sign_ins(member)
    check_all([member], tokens, 204, 'PUT')
    return tokens


def check_all(members, tokens, wanted, *request):
    found = [status_of(member, token, *request) for member in members for token in tokens]
    require(set(found) == {wanted}, f'the tokens get {found} instead of {wanted}')


def stored(member):
    return [json.loads(member.run('token', 'list', '--json')),
            *(member.run('export', f'flotilla:{table}') for table in ('tokens', 'consumers'))]


def record(program, directory):
    with Member(program, directory / 'data', '--journal', directory / 'archive') as member:
        member.wait()
        (directory / 'expected.json').write_text(json.dumps({'tokens': make_tokens(member), 'stored': stored(member)}))
        member.run('backup', directory / 'backup')
        member.close()
    with tarfile.open(GOLDEN, 'x:xz') as archive:
        for name in 'expected.json', 'backup', 'data/log', 'data/node':
            archive.add(directory / name, name)


def check_golden(program, directory):
    with tarfile.open(GOLDEN) as archive:
        archive.extractall(directory)
    expected = json.loads((directory / 'expected.json').read_text())
    for verb, source in ('restore', 'backup'), ('replay', 'data'):  # a replay also compares the digests
        program.run(verb, directory / source, directory / verb)
        with Member(program, directory / verb) as member:
            member.wait()
            require(stored(member) == expected['stored'], f'the rows differ after a {verb}')
            check_all([member], expected['tokens'], 204, 'PUT')


def check_agreement(members):
    for member in members:
        member.wait()
    members[0].run('compare')
    for member in members:
        require(not (member.directory / 'quarantine').exists(), f'{member.directory.name} has diverged')


def restart(member, program):
    member.start(program)
    member.wait()
    member.run('put', 't', 'k', 'v')  # so its commands are recorded


def lead(member):
    def leads():
        member.program.attempt('transfer', '-c', member.address, member.address)
        return member.status()['role'] == 'leader'
    wait_until(f'{member.directory.name} leads', leads)


def check_refused(new):
    for words in (('create', 'x', '--monitor'), ('create', 'x', '--sql'), ('create', 'x', '--lifetime', '1h'),
                  ('rotate', 'plain')):
        why = new.program.attempt('token', '-c', new.address, *words).stderr
        require('release 1.2' in ' '.join(why.split()), f'{words} is refused with: {why}')
    status, why, _ = ask_for_sign_in(new)
    require(status == 501 and 'release 1.2' in why, f'a sign-in is refused with {status}: {why}')
    for action in 'create', 'remove':
        new.run('consumer', action, 'early')


def check_beside_1_1(old, new, directory):
    directory.mkdir(exist_ok=True)
    with contextlib.ExitStack() as stack:
        def start(program, name, *options):
            member = stack.enter_context(Member(program, directory / name, *options))
            member.wait()
            return member
        first = start(old, 'first', '--journal', directory / 'archive')  # so that the database has a format of 1.1
        first.close()
        restart(first, new)
        join = ('--join', first.address)
        members = [first, start(new, 'second', *join), voter := start(old, 'voter', *join),
                   learner := start(old, 'learner', *join, '--learner')]
        wait_until('three members vote', lambda: sum(one['voter'] for one in first.status()['members']) == 3)
        check_refused(first)
        voter.close()
        restart(voter, new)
        voter.kill()
        plain, *newer = make_tokens(first)
        newer.insert(0, first.run('token', 'create', 'analyst', '--sql', '--write', 't'))
        newer.insert(0, sign_in(first))
        brief_user = sign_in(first, 2, 'brief')
        brief = first.run('token', 'create', 'brief', '--read', 't', '--lifetime', '2s')
        restart(voter, old)
        for leader in voter, first:
            lead(leader)
            check_agreement(members)
            check_refused(first)
            check_all(members, [plain], 204, 'PUT')
            check_all([voter, learner], [*newer, brief], 401)
            check_all([first], newer, 200)
            require(all(status_of(first, token, 'PUT') >= 400 for token in newer), 'a newer token has written')
        wait_until('the token has expired', lambda: status_of(first, brief) == status_of(first, brief_user) == 401)
        require(names_of_tokens(voter) == ['plain'], 'an old member takes other rows for tokens')
        require('mortal' in old.run('token', 'list', '-c', first.address), 'an old client misses a token')
        require(voter.run('follow', 'c', '--once'), 'an old member does not serve the consumer')
        first.run('token', 'revoke', 'watcher')
        check_all([first], [newer.pop()], 401)
        voter.kill()
        restart(voter, old)
        check_agreement(members)
        voter.close()
        restart(voter, new)
        check_all([voter], newer, 204, 'PUT')
        wait_until('the expired token is removed', lambda: 'brief' not in names_of_tokens(first))
        check_agreement(members)
    print('ok  a voter and a learner of release 1.1 refuse newer tokens and sign-ins, and keep the same data',
          flush=True)


if __name__ == '__main__':
    with tempfile.TemporaryDirectory() as scratch:
        given = Program(sys.argv[1]), pathlib.Path(scratch)
        if len(sys.argv) == 2:
            check_golden(*given)
        elif sys.argv[2] == '--record':
            record(*given)
        else:
            check_beside_1_1(Program(sys.argv[2]), *given)
