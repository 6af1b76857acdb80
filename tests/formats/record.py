#!/usr/bin/env python3
"""Records a set of golden files. README.md lists its contents.

usage: record.py PROGRAM CLOCK_LIBRARY [FILE]
"""
import itertools
import json
import pathlib
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile

sys.dont_write_bytecode = True
import contents
import wire
import workload
from program import Member, Program, require, wait_until
from wire import ADMINISTRATION, CLIENTS, CONSENSUS, FOLLOWER, FORWARDING, HELLO, LEADER

SETS = pathlib.Path(__file__).resolve().with_name('sets')
# Members get a clock that begins here, so keys and request ids expire in the same way in whichever year the test runs.
BEGIN = 1_800_000_000
SOON = BEGIN + 600
LEADER_OPTIONS = ('--advertise', LEADER)
FOLLOWER_OPTIONS = ('--advertise', FOLLOWER, '--join', LEADER, '--learner')


def copy(source, target):
    return shutil.copytree(source, target, symlinks=True)


def has_copy(directory):
    return wire.number((directory / 'state/checkpoint').read_bytes(), 4, 4) == 2


def is_swept(member):
    return not member.run('ls', 'redis:k0', 'moment') and not member.run('ls', 'redis:gone')


def keep_killed(member, target):
    """Leaves commands that are only in the log. Returns the contents."""
    member.run('put', 'accounts', target.name, 'after the checkpoint')
    with member.redis() as client:
        client.ask('RPUSH', 'list:large', target.name)
    found = contents.of_member(member)
    member.kill()
    report = json.loads(member.program.run('doctor', '--json', copy(member.directory, target)))
    require(report['checkpoint']['index'] < found['index'], f'{target.name} has no entry after its checkpoint')
    return found


def unread_events(member):
    return json.loads(member.http('GET', '/consumers/unread/events?limit=100000')[1])['events']


def record_files(program, scratch, out):
    expected = {}
    with Member(program, scratch / 'data', '--journal', scratch / 'archive') as member:
        member.wait()
        wait_until('the archive has a backup', lambda: member.status()['journal']['backup_index'])
        member.run('consumer', 'create', 'unread')
        expected['steps'] = workload.run(member, workload.steps())
        workload.check_outcomes(expected['steps'])
        wait_until('a timer has removed the expired key', lambda: is_swept(member))
        expected['identity'] = {name: member.status()[name] for name in ('cluster_id', 'node_id')}
        expected['closed'] = contents.of_member(member)
        member.run('backup', out / 'backup')
        expected['events'] = unread_events(member)
        member.close()
        copy(member.directory, out / 'closed')
        copy(scratch / 'archive', out / 'archive')

        member.start(program)
        member.wait()
        expected['killed'] = keep_killed(member, out / 'killed')

        member.start(program)
        member.wait()
        # A small database whose pages are replaced often gets checkpoints with a copy.
        wait_until('a checkpoint has a copy',
                   lambda: member.http('PUT', '/tables/files/often', 'x' * 20_000) and has_copy(member.directory))
        expected['killed_with_copy'] = keep_killed(member, out / 'killed_with_copy')
    require(has_copy(out / 'killed_with_copy') and not has_copy(out / 'killed'), 'a checkpoint has the wrong kind')
    (out / 'expected.json').write_text(json.dumps(expected, indent=1))


def release(member):
    """Does what a restore asks of its operator."""
    member.wait()
    member.run('token', 'confirm')
    for consumer in json.loads(member.run('consumer', 'list', '--json')):
        member.run('consumer', 'reset', consumer['name'])


def prepare_members(program, scratch, out):
    """The log of a restored member begins after the backup, so a member that joins it needs a snapshot."""
    program.run('restore', out / 'backup', scratch / 'restored')
    with Member(program, scratch / 'restored', *LEADER_OPTIONS) as leader:
        release(leader)
        wait_until('the due timers have run', lambda: len(contents.of_member(leader)['timers']) == 1)
        leader.close()
    copy(leader.directory, out / 'leader')
    with Member(program, scratch / 'empty', *FOLLOWER_OPTIONS) as follower:
        wait_until('the follower has an identity', follower.serves)
        follower.close()
    copy(follower.directory, out / 'follower')


def provoke(address, tag, *requests):
    """Sends messages that the recorded programs would not send, and waits for an answer to each."""
    with wire.dial(address, tag) as connection:
        connection.sendall(b''.join(requests))
        require(len(list(itertools.islice(wire.receive(connection), len(requests)))) == len(requests), 'no answer')


def has_key(member, key):
    return member.http('GET', f'/tables/wire/{key}?consistency=local')[0] == 200


def record_members(program, scratch, out):
    recorder = wire.Recorder()

    def last(dialed, *kind):
        return [one.raw for one in recorder.messages if one.dialed == dialed and one.kind == kind and not one.answers][-1]

    with Member(program, copy(out / 'leader', scratch / 'leader'), *LEADER_OPTIONS) as leader, recorder.before(leader, LEADER):
        leader.wait()
        follower = Member(program, copy(out / 'follower', scratch / 'follower'), *FOLLOWER_OPTIONS)
        with follower, recorder.before(follower, FOLLOWER):
            wait_until('the snapshot is installed', lambda: follower.serves() and follower.status()['snapshots_installed'])
            leader.http('PUT', '/tables/wire/replicated', 'yes')
            wait_until('the follower has the entry', lambda: has_key(follower, 'replicated'))
            # Later entries have the session of this run of the follower. Another run would refuse them.
            replication = list(recorder.messages)

            recorder.forwarding.set()
            for key in ('first', 'second', 'forwarded'):  # so the last call has another sequence than attempt
                follower.http('PUT', f'/tables/wire/{key}', 'yes')
            follower.http('POST', f'/members/{leader.status()["node_id"]}/promote')
            provoke(LEADER, ADMINISTRATION, last(LEADER, CONSENSUS, HELLO), wire.frame(5))
            provoke(LEADER, ADMINISTRATION, last(FOLLOWER, CONSENSUS, HELLO))
            provoke(FOLLOWER, FORWARDING, last(FOLLOWER, CONSENSUS, HELLO), last(LEADER, FORWARDING, 1))
    refused = [one for one in recorder.messages[len(replication):] if one.dialed == FOLLOWER and one.tag == FORWARDING]
    # The leader may dial the follower before that knows its cluster, and is then turned away.
    early = {one.connection for one in replication if one.answers and b'belongs to no cluster yet' in one.raw}
    wire.save([one for one in replication if one.connection not in early] + refused, out / 'replication.wire')
    wire.save([one for one in recorder.messages if one.dialed == LEADER and one.tag != CONSENSUS], out / 'requests.wire')


def record_clients(program, scratch, out):
    recorder = wire.Recorder()

    def has_news(text):
        return any(one.kind == (CLIENTS, 65) and text in one.body for one in recorder.messages)

    with Member(program, copy(out / 'leader', scratch / 'served'), *LEADER_OPTIONS) as member, recorder.before(member, LEADER):
        member.wait()
        for verb, *words in (['call', 'cas', 'accounts', 'alice', '70', '60'], ['call', 'put', 'too few'],
                             ['get', 'accounts', 'alice'], ['get', '--local', 'accounts', 'missing'], ['ls'],
                             ['ls', '--count', '2', 'files'], ['ls', 'accounts', 'a'], ['status'],
                             ['consumer', 'list'], ['transfer', LEADER], ['checkpoint'], ['compact'], ['backup', scratch / 'sent']):
            program.attempt(verb, '-c', LEADER, *words)
        provoke(LEADER, CLIENTS, wire.frame(13, struct.pack('<QIQ', 1, 60_000, 0)))  # `compare` asks no single member
        words = [program.path, 'watch', '-c', LEADER, 'accounts']
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as watch:
            try:
                wait_until('the subscriber has the table', lambda: has_news(b'alice'))
                program.run('put', '-c', LEADER, 'accounts', 'watched', 'yes')
                wait_until('the subscriber has the change', lambda: has_news(b'watched'))
            finally:
                watch.kill()
    wire.save(recorder.messages, out / 'clients.wire')


def anonymous(entry):
    entry.uid = entry.gid = entry.mtime = 0
    entry.uname = entry.gname = ''
    return entry


def record(path, clock_library, file=None):
    program = Program(path)
    file = pathlib.Path(file or SETS / f'{program.run("--version").split()[-1]}.tar.xz')
    if file.exists():
        sys.exit(f'{file} exists, and was not changed. The set of a release is never replaced. If this version is not '
                 'released yet, remove the file first.')
    with tempfile.TemporaryDirectory() as directory:
        scratch = pathlib.Path(directory)
        out = scratch / 'set'
        out.mkdir()
        record_files(program.at(BEGIN, clock_library, scratch), scratch, out)
        later = program.at(SOON, clock_library, scratch)
        for step in (prepare_members, record_members, record_clients):
            step(later, scratch, out)
        with tarfile.open(file, 'x:xz') as archive:
            archive.add(out, '.', filter=anonymous)
    print(f'{file}: {file.stat().st_size // 1024} KiB')


if __name__ == '__main__':
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    record(*sys.argv[1:])
