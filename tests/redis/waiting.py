#!/usr/bin/env python3
"""Clients that wait for elements, entries and notifications, on three members.

usage: waiting.py FLOTILLA
"""
import socket
import sys
import tempfile
import time

from member import Client, Cluster


def waiting(member, *words):
    """Returns a client that waits in this command."""
    client, observer = Client(member.port), Client(member.port)
    blocked = lambda: int(observer.ask('INFO', 'clients').split(b'blocked_clients:')[1].split()[0])
    before, deadline = blocked(), time.time() + 60
    client.send(words)
    while blocked() == before:
        assert time.time() < deadline, words
        time.sleep(0.005)
    return client


def all_readers_get_an_entry_and_one_consumer_of_a_group(members, writer):
    writer.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')
    readers = [waiting(member, 'XREAD', 'BLOCK', 0, 'STREAMS', 'other', 's', '$', '$') for member in members * 2]
    consumers = [waiting(member, 'XREADGROUP', 'GROUP', 'g', number, 'COUNT', 1, 'BLOCK', 0, 'STREAMS', 's', '>')
                 for number, member in enumerate(members * 2)]
    ids = [writer.ask('XADD', 's', '*', 'a', 1)]
    assert [reader.read() for reader in readers] == [[[b's', [[ids[0], [b'a', b'1']]]]]] * 6
    ids += [writer.ask('XADD', 's', '*', 'a', 1) for _ in range(5)]
    assert sorted(consumer.read()[0][1][0][0] for consumer in consumers) == sorted(ids)


def a_client_that_waits_for_another_type_holds_up_no_other(members, writer):
    scores, elements = waiting(members[1], 'BZPOPMIN', 'key', 0), waiting(members[1], 'BLPOP', 'key', 0)
    writer.ask('RPUSH', 'key', 'a')
    assert elements.read() == [b'key', b'a']
    writer.ask('ZADD', 'key', 1, 'b')
    assert scores.read() == [b'key', b'b', b'1']


def a_client_with_several_keys_overtakes_nobody(members, writer):
    for high, rest in (['H'], [b'lo', b'L']), (['H', 'H2'], [b'hi', b'H2']):
        first, second = waiting(members[0], 'BLPOP', 'hi', 20), waiting(members[0], 'BLPOP', 'hi', 'lo', 20)
        for words in ['MULTI'], ['RPUSH', 'hi', *high], ['RPUSH', 'lo', 'L'], ['EXEC']:
            writer.ask(*words)
        assert second.read() == rest
        assert first.read() == [b'hi', b'H']


def a_reader_of_an_expired_stream_gets_the_first_entry_of_the_next_one(members, writer):
    # After the sweep for the first key, the next one is 0.1 s away.
    for words in ['XADD', 'old', 100, 'a', 1], ['SET', 'sooner', 1, 'PX', 10], ['PEXPIRE', 'old', 25]:
        writer.ask(*words)
    time.sleep(0.04)
    reader = waiting(members[0], 'XREAD', 'BLOCK', 20_000, 'STREAMS', 'old', '$')
    writer.ask('XADD', 'old', 1, 'b', 2)
    assert reader.read() == [[b'old', [[b'1-0', [b'b', b'2']]]]]


def a_client_that_leaves_during_an_election_takes_nothing(cluster):
    leader = cluster.leader()
    follower = next(member for member in cluster.members if member is not leader)
    client, writer = Client(follower.port), Client(follower.port)
    assert client.ask('PING') == writer.ask('PING')
    leader.kill()
    client.socket.sendall(b'BLPOP work 0\r\n')
    client.socket.shutdown(socket.SHUT_WR)
    writer.ask('PING')
    assert writer.ask('RPUSH', 'work', 'job') == b':1'
    taken = client.file.read()
    assert writer.ask('LLEN', 'work') == b':1', taken
    leader.start()
    cluster.wait_for(leader)


def a_key_expires_for_subscribers_of_all_members_in_its_present_database(members, writer):
    assert writer.ask('CONFIG', 'SET', 'notify-keyspace-events', 'Ex') == b'+OK'
    assert writer.ask('CONFIG', 'SET', 'notify-keyspace-events', '?').startswith(b'-ERR CONFIG SET failed')
    subscribers = [Client(member.port) for member in members]
    for subscriber in subscribers:
        assert subscriber.ask('CONFIG', 'GET', 'notify-keyspace-events')[1] == b'xE'
        subscriber.ask('PSUBSCRIBE', '__key*')
    for words in ['MULTI'], ['SET', 'soon', 1, 'PX', 10], ['SWAPDB', 0, 5], ['EXEC']:
        writer.ask(*words)
    assert [subscriber.read()[2:] for subscriber in subscribers] == [[b'__keyevent@5__:expired', b'soon']] * 3


def a_client_that_has_left_takes_nothing(member, writer):
    def leave(*later):
        client = waiting(member, 'BLPOP', 'high', 0)
        client.send(later)
        client.socket.shutdown(socket.SHUT_WR)
        client.file.read()  # until the member has closed the connection
    writer.ask('RPUSH', 'low', 'job')
    leave('LPOP', 'low')
    leave('SET', 'large', 'x' * 200_000)
    writer.ask('RPUSH', 'high', 'job')
    assert [writer.ask('LLEN', key) for key in ('low', 'high')] == [b':1', b':1']


def a_user_who_was_deleted_during_a_wait_runs_no_more_commands(member):
    admin, user = Client(member.port), Client(member.port)
    admin.ask('ACL', 'SETUSER', 'u', 'on', '>p', '~*', '+@all')
    assert user.ask('AUTH', 'u', 'p') == b'+OK'
    number = user.ask('CLIENT', 'ID')[1:]
    user.socket.sendall(b'PING\r\nBLPOP none 0\r\nSET late 1\r\n')
    assert user.read() == b'+PONG'  # it is sent when the wait begins
    admin.ask('ACL', 'DELUSER', 'u')
    admin.ask('CLIENT', 'UNBLOCK', number)
    assert b'+OK' not in user.file.read()
    assert admin.ask('GET', 'late') is None


def a_consumer_goes_on_to_wait_when_the_leader_is_killed(cluster):
    leader = cluster.leader()
    one, other = (member for member in cluster.members if member is not leader)
    writer = Client(other.port)
    writer.ask('XGROUP', 'CREATE', 'jobs', 'g', '$', 'MKSTREAM')
    consumer = waiting(one, 'XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', 0, 'STREAMS', 'jobs', '>')
    leader.kill()
    cluster.wait_for(other)
    added = writer.ask('XADD', 'jobs', '*', 'a', 1)
    assert consumer.read() == [[b'jobs', [[added, [b'a', b'1']]]]]
    assert writer.ask('XPENDING', 'jobs', 'g') == [b':1', added, added, [[b'c', b'1']]]


def main():
    with tempfile.TemporaryDirectory() as directory, Cluster(sys.argv[1], directory, 3) as cluster:
        writer = Client(cluster.members[0].port)
        all_readers_get_an_entry_and_one_consumer_of_a_group(cluster.members, writer)
        a_client_that_waits_for_another_type_holds_up_no_other(cluster.members, writer)
        a_client_with_several_keys_overtakes_nobody(cluster.members, writer)
        a_reader_of_an_expired_stream_gets_the_first_entry_of_the_next_one(cluster.members, writer)
        a_key_expires_for_subscribers_of_all_members_in_its_present_database(cluster.members, writer)
        a_client_that_has_left_takes_nothing(cluster.members[1], writer)
        a_user_who_was_deleted_during_a_wait_runs_no_more_commands(cluster.members[1])
        a_client_that_leaves_during_an_election_takes_nothing(cluster)
        a_consumer_goes_on_to_wait_when_the_leader_is_killed(cluster)


main()
