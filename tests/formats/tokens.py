#!/usr/bin/env python3
"""The tokens and consumers of release 1.2: their golden files, and how members of release 1.1 treat them.

usage: tokens.py PROGRAM [--record]
"""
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
    tokens = json.loads(member.run('token', 'list', '--json'))
    require(not any([one.pop('suspended') for one in tokens]), 'a token is suspended')
    return [tokens,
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
            member.run('token', 'confirm')
            for consumer in json.loads(member.run('consumer', 'list', '--json')):
                member.run('consumer', 'reset', consumer['name'])
            require(stored(member) == expected['stored'], f'the rows differ after a {verb}')
            check_all([member], expected['tokens'], 204, 'PUT')


if __name__ == '__main__':
    with tempfile.TemporaryDirectory() as scratch:
        given = Program(sys.argv[1]), pathlib.Path(scratch)
        (record if sys.argv[2:] == ['--record'] else check_golden)(*given)
