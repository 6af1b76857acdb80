#!/usr/bin/env python3
"""The spool, the lineage and the positions of release 1.2: their golden files.

usage: history.py PROGRAM [--record]
"""
import datetime
import json
import pathlib
import sys
import tarfile
import tempfile

from program import Member, Program, require, wait_until
from record import anonymous, copy

GOLDEN = pathlib.Path(__file__).with_name('history.tar.xz')
OPTIONS = ('--set', 'journal_age_max=0s', '--set', 'journal_interval=10ms', '--set', 'segment_bytes=64KiB')


def ask(member, after=''):
    return member.http('GET', f'/consumers/c/events?after={after}')


def unread(member, after=''):
    """Returns the events and the last position."""
    page = json.loads(wait_until('a page arrives', lambda: (answer := ask(member, after))[0] == 200 and answer[1]))
    rest, position = ([], page['position']) if page['last'] else unread(member, page['position'])
    return page['events'] + rest, position


def wait_for_journal(member, condition):
    wait_until('the journal is ready', lambda: (journal := member.status()['journal']) and condition(journal))


def put(member, key):
    member.wait()
    wait_for_journal(member, lambda journal: journal['first_index'])
    member.run('put', 't', key, 'v')


def record(program, files):
    with Member(program, files / 'first', '--journal', files / 'archive', *OPTIONS) as member:
        member.wait()
        member.run('consumer', 'create', 'c', '--table', 't')
        put(member, 'shared')
        member.close()
        copy(member.directory, files / 'data')
        member.start(program)
        put(member, 'abandoned')
        expected = {'abandoned': unread(member)}
        member.close()
    with Member(program, files / 'data', '--journal', files / 'archive', *OPTIONS) as member:
        put(member, 'archived')
        joining = ('--join', member.address, '--learner', '--journal', files / 'fetched')
        with Member(program, files / 'learner', *joining, *OPTIONS) as learner:
            wait_until('it has fetched the events', lambda: list(files.glob('fetched/*/*.fetched/*.journal')))
            learner.close()
        member.run('remove', learner.address, '--yes')
        member.close()
        member.options = ('--journal', '/dev/null/archive', *OPTIONS)
        member.start(program)
        member.wait()
        member.run('put', 't', 'spooled', 'v')
        expected['live'] = unread(member)
        member.close()
    (files / 'data/journal_spool/archive').unlink()  # it has a path of this run
    (files / 'expected.json').write_text(json.dumps(expected))
    with tarfile.open(GOLDEN, 'x:xz') as golden:
        for name in 'data', 'archive', 'fetched', 'expected.json':
            golden.add(files / name, name, filter=anonymous)


def check_golden(program, files):
    with tarfile.open(GOLDEN) as golden:
        golden.extractall(files)
    expected = json.loads((files / 'expected.json').read_text())
    events, position = expected['live']
    with Member(program, files / 'data', '--journal', files / 'archive', *OPTIONS) as member:
        member.wait()
        require(unread(member)[0] == events, 'the consumer gets other events')
        require(unread(member, position)[0] == [], 'a position has moved')
        require(ask(member, expected['abandoned'][1])[0] == 409, 'a position of the abandoned branch is accepted')
        wait_for_journal(member, lambda journal: journal['last_index'] > events[-1]['index'] and not journal['gaps'])
        member.close()
    require('old copy after entry' in program.run('verify', files / 'archive'), 'the fork is unknown')
    require('shared' in program.run('log', files / 'fetched', '--table', 't'), 'the fetched records are unknown')
    for branch, (events, _) in expected.items():
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=events[-1]['time_us'])
        program.run('restore', files / 'archive', files / branch, '--time', f'{time.isoformat()}Z')
        with Member(program, files / branch) as member:
            member.wait()
            keys = {json.loads(line)['key'] for line in member.run('export', 't').splitlines()}
        require(keys == {event['key'] for event in events}, f'the {branch} branch has the rows {keys}')


if __name__ == '__main__':
    with tempfile.TemporaryDirectory() as directory:
        arguments = Program(sys.argv[1]), pathlib.Path(directory)
        (record if sys.argv[2:] == ['--record'] else check_golden)(*arguments)
