#!/usr/bin/env python3
"""Sends damaged payloads, and short commands that would take all memory or time. A member must refuse them and go on.

usage: hostile.py FLOTILLA [PAYLOADS]
"""
import contextlib
import functools
import random
import select
import struct
import sys
import tempfile

from member import Client, Cluster, redis_server

CRC = [functools.reduce(lambda crc, _: crc >> 1 ^ (crc & 1) * 0x95ac9329ac4bc9b5, range(8), byte) for byte in range(256)]
WORDS = ['0', '12', '-100', '4000', '-30000', '8000000', '-2000000000', str(2**62), 'text', 'long' * 20]


def sealed(content):
    """Adds the version and a correct checksum."""
    content += b'\x0a\0'
    return content + struct.pack('<Q', functools.reduce(lambda crc, byte: CRC[(crc ^ byte) & 255] ^ crc >> 8, content, 0))


def length(number):
    return b'\x80' + struct.pack('>I', number)


def ziplist():
    """A list as Redis had it before version 7, with each form of an element. Every second one is a number."""
    elements = [b'\x01a', b'\xf3', b'\x41\x2c' + b'b' * 300, b'\xfe\x80', b'\xc0\0\x80', b'\xf0\0\0\x7f', b'\xd0\0\0\0\x80', b'\xe0\0\0\0\0\1\0\0\0']
    elements[1], elements[3] = elements[3], elements[1]  # as scores, they must ascend
    body = last = b''
    for element in elements:
        last = (bytes([len(last)]) if len(last) < 254 else b'\xfe' + struct.pack('<I', len(last))) + element
        body += last
    return length(len(body) + 11) + struct.pack('<IIH', len(body) + 11, 10 + len(body) - len(last), len(elements)) + body + b'\xff'


def samples(redis):
    """Returns payloads in all forms, without their last ten bytes."""
    commands = [['SET', 'number', -300], ['SET', 'text', 'abc' * 100], ['RPUSH', 'list', *WORDS, 'x' * 20000], ['SADD', 'integers', *WORDS[:8]],
                ['SADD', 'set', *WORDS], ['HSET', 'small hash', *WORDS[:8]], ['HSET', 'hash', *WORDS], ['ZADD', 'few scores', 1.5, 'a', '-inf', 7],
                ['ZADD', 'scores', 0.1, 'a', 2, WORDS[-1]], *(['XADD', 'stream', f'{n}-{9 - n}', n % 2, WORDS[n]] for n in range(6)),
                ['XGROUP', 'CREATE', 'stream', 'g', 0], ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 3, 'STREAMS', 'stream', '>'], ['XDEL', 'stream', '1-8']]
    for command in commands:
        redis.ask(*command)
    return [redis.ask('DUMP', key)[:-10] for key in sorted(redis.ask('KEYS', '*'))] + [form + ziplist() for form in (b'\x0a', b'\x0c', b'\x0d', b'\x0e\1')]


def value(client):
    kind = client.ask('TYPE', 'key')
    if kind == b'+hash':
        return sorted(zip(client.ask('HKEYS', 'key'), client.ask('HVALS', 'key')))
    if kind == b'+set':
        return sorted(client.ask('SMEMBERS', 'key'))
    if kind == b'+stream':
        return client.ask('XRANGE', 'key', '-', '+'), client.ask('XPENDING', 'key', 'g')
    return client.ask(*{b'+string': ['GET', 'key'], b'+list': ['LRANGE', 'key', 0, -1], b'+zset': ['ZRANGE', 'key', 0, -1, 'WITHSCORES']}[kind])


def another(ours, rules=None):
    """Returns a new client of the same member. With rules, it is the user ann."""
    client = Client(ours.socket.getpeername()[1], timeout=120)
    if rules:
        assert ours.ask('ACL', 'SETUSER', 'ann', 'reset', 'on', 'nopass', '+@all', *rules) == client.ask('AUTH', 'ann', '') == b'+OK'
    return client


def restore(client, payload):
    return client.ask('RESTORE', 'key', 0, payload, 'REPLACE')


def all_forms_mean_the_same_as_in_redis(ours, redis, contents):
    for content in contents:
        assert restore(ours, sealed(content)) == restore(redis, sealed(content)) == b'+OK', content
        assert value(ours) == value(redis), content
        assert b'checksum' in restore(ours, sealed(content)[:-8] + bytes(8))


def a_damaged_payload_changes_nothing_or_gives_a_sound_value(ours, redis, contents, count):
    rnd, refused = random.Random(1), 0
    before = ours.ask('DUMP', 'key')
    for _ in range(count):
        content = bytearray(rnd.choice(contents))
        at = rnd.randrange(len(content))
        content[at:at + rnd.choice([1, 1, 1, 0, 9])] = rnd.choice([rnd.randbytes(1), bytes([content[at] ^ 1]), b'', b'\x81' + b'\xff' * 8])
        reply, after = restore(ours, sealed(bytes(content))), ours.ask('DUMP', 'key')
        if reply == b'+OK':
            assert restore(redis, after) == b'+OK' and value(ours) == value(redis), content
        else:
            assert reply == b'-ERR Bad data format' and after == before, (reply, content)
            refused += 1
        before = after
    print(f'{refused} of {count} damaged payloads were refused')


def an_entry_that_needs_too_much_takes_no_effect(ours):
    ours.ask('SETRANGE', 'large', 4_000_000, 'x')
    ours.ask('SADD', 'wide', 'x' * 4_000_000)
    ours.ask('RPUSH', 'many', *['large'] * 1000)
    for command in (['SUNIONSTORE', 'to', *['wide'] * 1000], ['SORT', 'many', 'BY', '*', 'ALPHA', 'STORE', 'to'],
                    ['ZINTERSTORE', 'to', 1000, *['wide'] * 1000], ['SORT', 'many', 'ALPHA', *['GET', '#'] * 10_000, 'STORE', 'to']):
        reply = [ours.ask(*words) for words in (['MULTI'], ['SET', 'to', 1], command, ['EXEC'])][-1]
        assert b'exception' not in reply, reply
        assert b'at most 1 GiB' in reply and ours.ask('EXISTS', 'to') == b':0', (command[0], reply)
    assert ours.ask('SINTER', *['wide'] * 1000).startswith(b'-ERR the command was stopped')
    ours.ask('SET', 'huge', '1.1e4932')
    reply = [ours.ask(*words) for words in (['MULTI'], *[['INCRBYFLOAT', 'huge', 1]] * 1000, ['EXEC'])][-1]
    assert b'at most 1 GiB' in reply, reply[:100]
    assert b'exceeds' in ours.ask('BITFIELD', 'to', 'SET', 'u8', 2**32 - 8, 1)
    assert restore(ours, sealed(b'\0\xc3\2' + length(2**32 - 1) + b'\0a')) == b'-ERR Bad data format'


def no_pattern_takes_long(ours):
    pattern, text = '*' + 'a' * 5000 + 'b', 'a' * 40_000 + 'b'
    hostile, plain = another(ours), another(ours)
    hostile.ask('PSUBSCRIBE', pattern)
    plain.ask('PSUBSCRIBE', 'a*')
    assert ours.ask('PUBLISH', text, 'x') == b':1' and plain.read()[-1] == b'x' and hostile.file.read(1) == b''
    plain.ask('SUBSCRIBE', text)
    ours.ask('SADD', text, text)
    wide = '*[' + '~' * 1_000_000 + ']'
    for command in (['SSCAN', text, 0, 'MATCH', pattern], ['KEYS', pattern], ['PUBSUB', 'CHANNELS', pattern], ['CONFIG', 'GET', wide],
                    ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN', wide]):
        assert b'too long to match' in ours.ask(*command), command[0]
    assert b'too long to match' in [ours.ask(*words) for words in (['MULTI'], ['KEYS', pattern], ['EXEC'])][-1]
    for number in range(30):
        plain.ask('SUBSCRIBE', number)
    assert b'too long to match' in ours.ask('PUBSUB', 'CHANNELS', wide[1:])
    ann = another(ours, ['~' + pattern, '&' + pattern])
    assert b'NOPERM' in ann.ask('SCARD', text) and b'NOPERM' in ann.ask('PUBLISH', text, 1)


def transaction(client, commands, end='EXEC'):
    for words in ['MULTI'], *commands, [end]:
        client.send(words)
    return [client.read() for _ in range(len(commands) + 2)][-1]


def subscriber(ours, patterns):
    client = another(ours)
    client.send(['PSUBSCRIBE', *patterns])
    for _ in patterns:
        client.read()
    return client


def only_subscribers_whose_patterns_keep_the_member_busy_are_disconnected(ours):
    patterns = [b'*:1', b'?hannel:1', b'c[gh]*', b'ch\\annel:*', b'channel:1', b'channel:1*']
    plain = subscriber(ours, patterns + [f'channel:{n}:*' for n in range(20_000)])
    bystanders = [subscriber(ours, [f'*:{n}:{m}' for m in range(10)]) for n in range(50)]
    for slow in ['*[' + '~' * 1_000_000 + ']'], [f'?{n}' for n in range(50_000)]:
        hostile = subscriber(ours, slow)
        assert transaction(ours, [['PUBLISH', 'channel:1', 'x']] * 500) == [b':6'] * 500
        assert [plain.read()[1] for _ in range(3000)] == patterns * 500
        hostile.socket.settimeout(10)
        assert hostile.file.read(1) == b''
    assert all(one.ask('PING')[0] == b'pong' for one in bystanders)
    plain.ask('PUNSUBSCRIBE', 'channel:1')
    assert ours.ask('PUBLISH', 'channel:1', 'x') == b':5'


def the_permission_checks_of_an_entry_share_a_limit(ours):
    ann, listener = another(ours, ['~*[' + '~' * 10_000 + ']', '~k*']), another(ours)
    keys = [letter.join('kk') * 300 for letter in 'ab']  # each takes 9 million steps
    assert b'too long to match' in transaction(ann, [['INCR', keys[0]]] * 20)
    assert transaction(ann, [['INCR', keys[0]]] * 2) == [b':1', b':2']
    ann.ask('CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'ka', 'PREFIX', 'kb', 'REDIRECT', listener.ask('CLIENT', 'ID')[1:])
    listener.ask('SUBSCRIBE', '__redis__:invalidate')
    ours.ask('MSET', keys[0], 1, keys[1], 1)
    assert [listener.read()[-1] for _ in keys] == [[keys[0].encode()], None]


def a_long_name_of_a_consumer_is_refused(ours):
    ours.ask('XADD', 'named', '*', 'a', 1)
    ours.ask('XGROUP', 'CREATE', 'named', 'g', 0)
    assert b'at most 512 bytes' in ours.ask('XREADGROUP', 'GROUP', 'g', 'c' * 513, 'STREAMS', 'named', '>')
    assert len(ours.ask('XREADGROUP', 'GROUP', 'g', 'c' * 512, 'STREAMS', 'named', '>')[0][1]) == 1


def many_scripts_can_be_queued(ours):
    assert transaction(ours, [['EVAL', 'return 1', 0]] * 200_000, 'DISCARD') == b'+OK'  # in quadratic time, the test times out


def a_transaction_has_a_limited_number_of_server_commands(ours):
    assert b'EXECABORT' in transaction(ours, [['INCR', 'runs']] + [['PUBSUB', 'NUMPAT']] * 1025)
    assert transaction(ours, [['INCR', 'runs']] + [['PUBSUB', 'NUMPAT']] * 1024)[0] == b':1'


def too_many_rules_are_refused_before_the_rest_is_read(ours):
    assert b'16 KiB' in ours.ask('ACL', 'SETUSER', 'bob', *['+@read'] * 5000, '+unknown')
    assert b'16 KiB' in ours.ask('ACL', 'SETUSER', 'bob', '~' + 'x' * 17_000)
    assert ours.ask('ACL', 'SETUSER', 'bob', '~' + 'x' * 16_000, '>' + 'p' * 40_000) == b'+OK'


def reads_have_a_limit_that_ordinary_ones_do_not_reach(ours):
    ours.ask('SADD', 'numbers', *range(1000))
    assert b'more than 1 GiB' in ours.ask('SORT_RO', 'numbers', *['GET', 'x'] * 10_000)
    assert b'at most 4096' in ours.ask('COMMAND', 'INFO', *['get'] * 5000)
    assert len(set(ours.ask('SRANDMEMBER', 'numbers', -50_000))) == 1000
    ours.socket.sendall(b'STRLEN large\r\n' * 1000)
    assert {ours.read() for _ in range(1000)} == {b':4000001'}


def the_client_with_most_unread_replies_is_disconnected(ours):
    ours.ask('CONFIG', 'SET', 'client-memory-max-bytes', 70_000_000)
    first, second = another(ours), another(ours)
    for client, count in (first, 12), (second, 8):
        client.send(['MGET', *['large'] * count])
        client.file.peek(1)
    assert len(second.read()) == 8 and len(first.file.read(48_000_000)) < 48_000_000
    assert len(second.ask('MGET', *['large'] * 12)) == 12  # neither of the earlier replies counts any more
    ours.ask('CONFIG', 'SET', 'client-memory-max-bytes', 1 << 30)


def what_clients_send_and_leave_behind_has_a_common_limit(ours):
    """Each client alone is far below the limit, and twelve of them are above it."""
    ours.ask('CONFIG', 'SET', 'client-memory-max-bytes', 4_000_000)
    long, tracking = 'x' * 400_000, ['CLIENT', 'TRACKING', 'ON']
    # The last command of each list gives the memory back.
    ways = [[['SUBSCRIBE', long], ['UNSUBSCRIBE']], [['PSUBSCRIBE', long], ['RESET']], [['WATCH', *range(2000)], ['UNWATCH']],
            [['MULTI'], *[['DEL', *[''] * 4000]] * 3, ['DISCARD']], [['CLIENT', 'SETNAME', long], ['RESET']],
            [tracking, ['GET', long], ['SET', long, 1]], [[*tracking, 'BCAST', 'PREFIX', long], ['RESET']]]
    for commands in ways:
        with contextlib.closing(another(ours)) as client:
            for command in commands * 12:
                client.ask(*command)
    deeds = [lambda client, way=way: [client.ask(*command) for command in way[:-1]] for way in ways]
    deeds += [lambda client: client.socket.sendall(b'*1\r\n$500000\r\n' + long.encode()),
              lambda client: client.send(['BLPOP', *range(2000), 0])]
    for number, deed in enumerate(deeds):
        clients = [another(ours) for _ in range(12)]
        for client in clients:
            with contextlib.suppress(ConnectionError, EOFError):
                deed(client)
        closed = select.poll()
        for client in clients:
            closed.register(client.socket, select.POLLRDHUP)
        assert closed.poll(60_000) and ours.ask('PING') == b'+PONG', number
        for client in clients:
            client.close()
    ours.ask('CONFIG', 'SET', 'client-memory-max-bytes', 1 << 30)


def many_keys_can_be_watched(ours):
    assert ours.ask('WATCH', *range(400_000)) == ours.ask('UNWATCH') == b'+OK'  # in quadratic time, the client gives up


def a_waiting_client_that_loses_its_rights_takes_nothing(ours):
    ann = another(ours, ['~jobs'])
    ann.send(['BLPOP', 'jobs', 0])
    assert any(b'blocked_clients:1' in ours.ask('INFO', 'clients') for _ in range(100_000))
    ours.ask('ACL', 'SETUSER', 'ann', 'resetkeys')
    ours.ask('RPUSH', 'jobs', 1)
    assert b'NOPERM' in ann.read() and ours.ask('LLEN', 'jobs') == b':1'


def a_client_that_loses_its_rights_while_it_does_not_read_gets_no_new_data(ours):
    ours.ask('SET', 'bulk', 'x' * 8_000_000)
    ann = another(ours, ['~*'])
    ann.socket.sendall(b'GET bulk\r\n' * 8 + b'GET news\r\n')
    ann.file.peek(1)
    ours.ask('ACL', 'SETUSER', 'ann', 'resetkeys')
    ours.ask('SET', 'news', 'secret')
    assert b'NOPERM' in [ann.read() for _ in range(9)][-1]
    ours.ask('DEL', 'bulk', 'news')


def broadcasts_name_only_keys_that_the_user_may_read(ours):
    ann, listener = another(ours, ['~x', '%W~y']), another(ours)
    ann.ask('CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', listener.ask('CLIENT', 'ID')[1:])
    listener.ask('SUBSCRIBE', '__redis__:invalidate')
    for readable in b'x', b'z':
        ours.ask('MSET', 'x', 1, 'y', 1, 'z', 1)
        assert listener.read()[-1] == [readable]
        ours.ask('ACL', 'SETUSER', 'ann', 'resetkeys', '~z')


def a_user_cannot_flood_the_clients_of_another(ours):
    ann, her_other = another(ours, ['-@admin']), another(ours, ['-@admin'])
    assert b'NOPERM' in ann.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', ours.ask('CLIENT', 'ID')[1:])
    assert ann.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', her_other.ask('CLIENT', 'ID')[1:]) == b'+OK'


def a_slow_pipeline_lets_others_take_turns(program, pipeline):
    with tempfile.TemporaryDirectory() as directory, Cluster(program, directory) as cluster:
        slow = Client(cluster.members[0].port, timeout=120)
        others = [another(slow) for _ in range(8)]  # some share its thread
        slow.ask('MSET', 'a', 'ab' * 2500, 'b', 'ba' * 2500)
        slow.socket.sendall(b'SET begun 1\r\n' + pipeline)
        assert any(others[0].ask('GET', 'begun') for _ in range(10_000))
        assert [other.ask('PING') for other in others] == [b'+PONG'] * 8
        assert not select.select([slow.socket], [], [], 0)[0], 'the others have waited for the whole pipeline'
        cluster.members[0].process.kill()


def main():
    with tempfile.TemporaryDirectory() as directory, Cluster(sys.argv[1], directory) as cluster, redis_server(directory) as port:
        ours, redis = Client(cluster.members[0].port, timeout=120), Client(port)
        contents = samples(redis)
        all_forms_mean_the_same_as_in_redis(ours, redis, contents)
        a_damaged_payload_changes_nothing_or_gives_a_sound_value(ours, redis, contents, int((sys.argv + [2000])[2]))
        an_entry_that_needs_too_much_takes_no_effect(ours)
        no_pattern_takes_long(ours)
        only_subscribers_whose_patterns_keep_the_member_busy_are_disconnected(ours)
        the_permission_checks_of_an_entry_share_a_limit(ours)
        a_long_name_of_a_consumer_is_refused(ours)
        many_scripts_can_be_queued(ours)
        a_transaction_has_a_limited_number_of_server_commands(ours)
        too_many_rules_are_refused_before_the_rest_is_read(ours)
        reads_have_a_limit_that_ordinary_ones_do_not_reach(ours)
        the_client_with_most_unread_replies_is_disconnected(ours)
        many_keys_can_be_watched(ours)
        a_waiting_client_that_loses_its_rights_takes_nothing(ours)
        a_client_that_loses_its_rights_while_it_does_not_read_gets_no_new_data(ours)
        broadcasts_name_only_keys_that_the_user_may_read(ours)
        a_user_cannot_flood_the_clients_of_another(ours)
        what_clients_send_and_leave_behind_has_a_common_limit(ours)
    a_slow_pipeline_lets_others_take_turns(sys.argv[1], b'LCS a b LEN\r\n' * 250)
    a_slow_pipeline_lets_others_take_turns(sys.argv[1], b'CLIENT REPLY OFF\r\n' + b'COMMAND\n' * 7000)


main()
