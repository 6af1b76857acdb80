#!/usr/bin/env python3
"""Takes one cluster through a chain of builds, and checks what docs/compatibility.md promises. `./dev upgrade --help` says more."""
import argparse
import contextlib
import http.client
import json
import pathlib
import re
import shutil
import sys
import tempfile
import threading

sys.dont_write_bytecode = True
import contents
import history
import tokens
import workload
from program import PATIENCE, Member, Program, free_ports, require, wait_until


class Counter(threading.Thread):
    """Counts up through one member. It repeats a request with its id until it has an answer, so the comparison in the
    request fails only if a command was lost or has run twice."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member = member
        self.key = member.directory.name
        self.count = 0
        self.ending = threading.Event()
        self.failure = None
        self.start()

    def attempt(self):
        values = [str(self.count), str(self.count + 1)] if self.count else ['1']
        try:
            status, body, _ = self.member.http('POST', '/commands/compare_and_swap', json.dumps(['counters', self.key, *values]),
                                               f'Idempotency-Key:{self.key}-{self.count}')
        except (OSError, http.client.HTTPException):
            return False
        if status in (503, 504):
            return False
        require(json.loads(body) == {'result': f'\1{self.count + 1}'}, f'after {self.count}, the answer is {body}')
        return True

    def run(self):
        try:
            while not self.ending.wait(0.005):
                wait_until('a command succeeds', self.attempt)
                self.count += 1
        except Exception as failure:
            self.failure = failure

    def checked_count(self):
        require(not self.failure, f'the counter of {self.key}: {self.failure}')
        return self.count


class Cluster:
    """Three members under load, which begin with the old program. The newest one judges their health."""

    def __init__(self, old, newest, directory, stack):
        self.newest = newest
        # The log of a restored member begins after the backup, so each member with an empty directory needs a snapshot.
        with Member(old, directory / 'origin') as origin:
            origin.wait()
            self.steps = workload.run(origin, workload.steps())
            origin.run('backup', directory / 'backup')
        old.run('restore', directory / 'backup', directory / 'member1')
        self.members = [first := stack.enter_context(Member(old, directory / 'member1'))]
        for name in ('member2', 'member3'):
            self.members[-1].wait()
            self.members.append(stack.enter_context(Member(old, directory / name, '--join', first.address)))
        for member in self.members:
            member.options = ('--cluster', ','.join(one.address for one in self.members))
        self.wait()
        self.counters = [Counter(member) for member in self.members]

    def wait(self):
        def has_three_voters(member):
            return [one['voter'] for one in member.status()['members']] == [True] * 3
        for member in self.members:
            member.wait()
            wait_until('all members vote', lambda: has_three_voters(member))

    def check(self, what):
        """Checks that commands succeed through each member, and that all members have the same data."""
        for counter, goal in [(counter, counter.count + 20) for counter in self.counters]:
            wait_until('the load goes on', lambda: counter.checked_count() >= goal)
        self.members[0].run('compare')
        for member in self.members:
            # A member that differs would get a copy from the leader, and would then look correct.
            differed = member.status()['diverged'] or (member.directory / 'quarantine').exists()
            require(not differed, f'{member.directory.name} has found that commands have different effects on the members')
        print(f'ok  {what}', flush=True)

    def check_healthy(self, judge):
        def is_healthy():
            report = json.loads(judge.attempt('status', '--json', '-c', self.members[0].address).stdout)
            # Other tests may be filling the disk.
            problems = [one['what'] for one in report['problems'] if not one['what'].startswith('The disk of')]
            require(not any('programs differ' in what for what in problems), f'{judge.path} reports {problems}')
            return not problems
        wait_until('the cluster is healthy', is_healthy)

    def check_releases(self):
        def release(member):
            version = member.program.run('--version').split()[1]
            return version if 'release' in member.status() else version.rsplit('.', 1)[0]

        def status(*words):
            return self.newest.attempt('status', '--wait', '-c', self.members[0].address, *words).stdout
        wanted = {member.address: release(member) for member in self.members}
        shown = [{one['address']: one['status'].get('release') for one in json.loads(status('--json'))['members']},
                 dict(re.findall(r'^  (\S+) +(?:leader|follower) .* (\S+)$', status(), re.MULTILINE))]
        require(shown == [wanted] * 2, f'the status shows {shown} instead of {wanted}')
        for member in self.members:
            if member.program is self.newest:
                wait_until('the status page shows the releases', lambda: releases_on_page(member) == wanted)
        print('ok  the status shows the releases', *wanted.values(), flush=True)

    def lead(self, member):
        def leads():
            member.program.attempt('transfer', '-c', member.address, member.address)
            return member.status()['role'] == 'leader'
        wait_until(f'{member.directory.name} leads', leads)

    def restart(self, member, program, end=Member.close):
        end(member)
        member.start(program)
        self.wait()

    def send_snapshot(self, leader, receiver):
        def lose_disk(member):
            member.kill()
            shutil.rmtree(member.directory)

        def has_sent():  # an election may have let another member send it
            self.lead(leader)
            before = leader.status()['snapshots_sent']
            self.restart(receiver, receiver.program, lose_disk)
            return receiver.status()['snapshots_installed'] and leader.status()['snapshots_sent'] > before
        wait_until('the leader has sent a snapshot', has_sent)

    def finish(self):
        for counter in self.counters:
            counter.ending.set()
            counter.join()
        wanted = [[counter.key, str(counter.checked_count())] for counter in self.counters]
        for member in self.members:
            found = contents.of_member(member)['tables']['counters']
            require(found == wanted, f'{member.directory.name} has {found}, but {wanted} were acknowledged')
        for member in self.members:
            member.close()
            member.program.run('doctor', member.directory)
        return sum(counter.count for counter in self.counters)


def releases_on_page(member):
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', member.port, timeout=PATIENCE)) as connection:
        connection.request('GET', '/status/events')
        line = next(line for line in connection.getresponse() if b'"members":' in line)
    return dict(re.findall(r'"address":"([^"]*)"[^}]*"release":"([^"]*)"', line.decode()))


def use_as_client(program, member):
    program.run('put', '-c', member.address, 'clients', 'last', member.address)
    require(program.run('get', '-c', member.address, '--raw', 'clients', 'last') == member.address, 'get has a wrong value')
    for verb in ('ls', 'members', 'compare'):
        program.run(verb, '-c', member.address)


def check_mixed(cluster, members, steps):
    """`members` has an old and a new member."""
    for side, other in (('old', 'new'), ('new', 'old')):
        cluster.lead(members[side])
        workload.run(members[other], steps)
        cluster.check(f'the {side} build leads, and the {other} one forwards the commands of workload.txt')
        cluster.send_snapshot(members[side], members[other])
        cluster.check(f'the {side} build sends a snapshot to the {other} one')
        use_as_client(members[side].program, members[other])
        cluster.check(f'the {side} build is a client of the {other} one')


def check_refused_by_1_0(cluster, old, new):
    """`old` runs version 1.0, which has neither queries nor named tokens."""
    def refusal(member, verb, *words):
        ran = new.program.attempt(verb, '-c', member.address, *words)
        require(ran.returncode == 1 and not ran.stdout, f'{verb} is not refused: {ran.stdout}{ran.stderr}')
        return ran.stderr
    rows = new.directory.with_name('rows.csv')
    rows.write_text('key,value\na,b\n')
    for leader in old, new:
        cluster.lead(leader)
        for member in old, new:
            why = refusal(member, 'token', 'create', 'early')
            require('needs version 1.1' in why, f'a token is refused with: {why}')
        for words in ('consumer', 'remove', 'early'), ('import', 'early', rows, '--duplicates'):
            why = refusal(new, *words)
            require('has no command' in why, f'{words[0]} is refused with: {why}')
        cluster.check(f'tokens, consumers and duplicates are refused while {leader.directory.name} leads')
        cluster.check_healthy(cluster.newest)
        if leader.program is cluster.newest:
            cluster.check_healthy(old.program)
    why = refusal(old, 'query')
    require('queries work only with a member of version 1.1' in why, f'queries are refused with: {why}')
    why = refusal(old, 'call', '--typed', 'noop')
    require('version 1.1' in why, f'call --typed is refused with: {why}')
    new.program.run('call', '-c', old.address, 'put', 'clients', 'called', 'yes')
    cluster.check('queries and named tokens are refused while a voter runs version 1.0')


def check_named_token(cluster):
    first = cluster.members[0]
    file = first.directory.with_name('token')
    if not file.exists():  # otherwise the token must have survived an upgrade
        file.write_text(first.run('token', 'create', 'late', '--write', 'clients'))
    for member in cluster.members:
        member.run('query', '--token', file)
        member.run('put', '--token', file, 'clients', 'last', member.address)
    cluster.check('a named token works on all members')


def check_token_beside_1_0(cluster, new):
    """A voter has gone back to 1.0, and check_named_token() has left its token."""
    read = ('get', '-c', new.address, '--token', new.directory.with_name('token'), 'clients', 'last')
    advice = ('del', 'flotilla:tokens', 'late')
    why = new.program.attempt('token', '-c', new.address, 'revoke', 'late').stderr
    require(' '.join(advice) in why, f'revoking is refused with: {why}')
    new.program.run(*read)
    new.run(*advice)
    require('token' in new.program.attempt(*read).stderr, 'the token still reads')
    cluster.check('a token can be withdrawn while a voter runs version 1.0')


def check_forming(programs, steps, directory):
    directory.mkdir(parents=True)
    ports = sorted(free_ports(len(programs)))
    addresses = ','.join(f'127.0.0.1:{port}' for port in ports)
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(Member(program, directory / str(port), '--cluster', addresses, port=port))
                   for program, port in zip(programs, ports)]
        for member in members:
            member.wait()
        workload.run(members[0], steps)
        members[0].run('compare')
    print(f'ok  both builds form a cluster, which the {directory.name} one begins', flush=True)


def check_restore_for_1_0(old, new, directory):
    new.run('restore', directory / 'backup', directory / 'restored')
    with Member(old, directory / 'restored') as member:
        wait_until('version 1.0 decides', lambda: member.process.poll() is not None or b'listens' in member.log.read_bytes())
        require('format version 4' in member.log.read_text(), 'version 1.0 takes a directory that it cannot serve')
        for program in new, old:
            member.start(program)
            member.wait()
            member.close()
    print('ok  version 1.0 opens a restored directory only after its first start', flush=True)


def is_1_0(program):
    return program.run('--version').startswith('flotilla 1.0.')


def leaves_1_0(old, new):
    return is_1_0(old) and not is_1_0(new)


def upgrade(cluster, old, new, back):
    first, second, third = cluster.members
    steps = cluster.steps
    cluster.check('three members run the old build')
    cluster.restart(third, new)
    cluster.check('a follower is closed and upgraded')
    cluster.check_releases()
    check_mixed(cluster, {'old': first, 'new': third}, steps)
    if leaves_1_0(old, new):
        check_refused_by_1_0(cluster, first, third)
    cluster.lead(second)
    cluster.restart(second, new, Member.kill)
    cluster.check('the leader is killed and upgraded')
    cluster.lead(first)
    cluster.restart(first, new)
    cluster.check('the last old member leads, and is closed and upgraded')
    if back:
        third.kill()
        shutil.rmtree(third.directory)
        cluster.restart(third, old, Member.kill)
        cluster.check('an old member with an empty directory becomes a voter among new ones')
        cluster.restart(third, new)
        cluster.check('it is upgraded again')
    if not is_1_0(new):
        check_named_token(cluster)


def go_back(cluster, old, new):
    first, _, third = cluster.members
    for member, end in zip(cluster.members, (Member.close, Member.kill, Member.close)):
        workload.run(member, cluster.steps)
        cluster.restart(member, old, end)
        cluster.check(f'{member.directory.name} goes back to the old build')
        if member is first and leaves_1_0(old, new):
            check_token_beside_1_0(cluster, third)


def follow_chain(cluster, programs, back, directory):
    pairs = list(zip(programs, programs[1:]))
    for old, new in pairs:
        print(f'from {old.path} to {new.path}', flush=True)
        upgrade(cluster, old, new, back)
    for old, new in reversed(pairs) if back else ():
        print(f'back to {old.path}', flush=True)
        go_back(cluster, old, new)
    count = cluster.finish()
    for number, (old, new) in enumerate(pairs):
        check_forming((old, new, new), cluster.steps, directory / f'forming{number}/old')
        check_forming((new, old, old), cluster.steps, directory / f'forming{number}/new')
        if leaves_1_0(old, new):
            check_restore_for_1_0(old, programs[-1], directory)
        elif ['--overlap' in program.attempt('token', '--help').stdout for program in (old, new)] == [False, True]:
            tokens.check_beside_1_1(old, new, directory / 'tokens')
            history.check_beside_1_1(old, new, directory / 'history')
    return count


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('older', type=Program, nargs='+', help='the oldest first')
    parser.add_argument('newest', type=Program)
    parser.add_argument('--back', action='store_true')
    words = parser.parse_args()
    directory = pathlib.Path(tempfile.mkdtemp(prefix='flotilla-upgrade-'))
    try:
        with contextlib.ExitStack() as stack:
            cluster = Cluster(words.older[0], words.newest, directory, stack)
            count = follow_chain(cluster, [*words.older, words.newest], words.back, directory)
    except Exception as failure:
        sys.exit(f'{type(failure).__name__}: {failure}\nupgrade: FAILED. The directories and logs are in {directory}')
    shutil.rmtree(directory)
    print(f'upgrade: ok. Each of {count} acknowledged commands took effect once')


if __name__ == '__main__':
    main()
