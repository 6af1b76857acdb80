#!/usr/bin/env python3
"""Sends the same random commands to a real redis-server and to `flotilla serve --redis`, and compares the replies.
With one member, it also compares the keyspace notifications, and lets each server restore what the other one dumps.

usage: compare.py FLOTILLA [COMMANDS] [SEED] [KILLS]
With KILLS, there are three members, and the leader is killed that often. If the connection breaks, nobody knows whether
the last command took effect, so the data of both servers decides whether it must be repeated.
"""
import difflib
import random
import sys
import tempfile
import time

from member import Client, Cluster, redis_server

KEYS = [f'k{i}' for i in range(8)] + ['k' * 600, '']
# These keys keep their types for longer. HyperLogLogs are equal as sets of registers, but not byte for byte.
STREAMS, PLACES, SKETCHES = ['x0', 'x1'], ['g0', 'g1'], ['h0', 'h1', 'h2']
ALL_KEYS = KEYS + STREAMS + PLACES + SKETCHES + ['digits']
FIELDS = ['a', 'b', 'c', '10', '-3', 'f' * 500, '\x00\r\n', '']
NUMBERS = ['0', '1', '-1', '2', '5', '-7', '100', '3.5', '1e3', 'inf', '-inf', 'nan', 'x', '', '9223372036854775807', ' 1']
UNSORTED = {'SMEMBERS', 'SINTER', 'SUNION', 'SDIFF', 'HKEYS', 'HVALS', 'KEYS'}  # replies without an order
UNSORTED_PAIRS = {'HGETALL'}
LOST = object()
RANDOM = {'SPOP', 'SRANDMEMBER', 'HRANDFIELD', 'ZRANDMEMBER', 'RANDOMKEY'}
TIMES = {'TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME'}
# Each runs the command in its arguments, and passes the reply through Lua in another way.
SCRIPTS = ['return redis.call(unpack(ARGV))', 'return redis.pcall(unpack(ARGV))', 'return cjson.encode({redis.call(unpack(ARGV))})',
           'return cmsgpack.pack(redis.call(unpack(ARGV)))', 'redis.setresp(3) return {type(redis.pcall(unpack(ARGV))), redis.sha1hex(ARGV[1])}']


def maybe(rnd, *words):
    return list(words) if rnd.random() < 0.35 else []


def stream_command(rnd):
    one = lambda *words: rnd.choice(words)
    key, group, consumer = rnd.choice(STREAMS * 9 + KEYS[:1]), one('g', 'g', 'G' * 500), one('alice', 'bob', '', 'c' * 500)
    an_id = lambda: one(f'{rnd.randint(0, 3)}-{rnd.randint(0, 6)}', str(rnd.randint(0, 3))) if rnd.random() < 0.98 else one('x', '1-', '-')
    ids = lambda: [an_id() for _ in range(rnd.randint(1, 6))]
    low, high = one('-', an_id(), '(' + an_id()), one('+', '+', an_id(), '(' + an_id())
    number = str(rnd.randint(-1, 8))
    count, idle = maybe(rnd, 'COUNT', number), one('0', '0', '0', '100000000')
    trim = one(['MAXLEN', *maybe(rnd, '='), number], ['MINID', an_id()])
    add = ['XADD', key, *maybe(rnd, 'NOMKSTREAM'), *maybe(rnd, *maybe(rnd, *trim)), one(an_id(), '1-*', '2-*', '3-*'),
           *rnd.choices(FIELDS, k=one(2, 2, 2, 4, 3))]
    read = ['XREADGROUP', 'GROUP', group, consumer, *count, *maybe(rnd, 'NOACK'), 'STREAMS', key, one('>', '>', an_id())]
    return one(
        *[add] * 8, *[read] * 4, ['XTRIM', key, *trim], ['XDEL', key, *ids()], ['XLEN', key], one(['DEL', key], ['COPY', key, 'k0']),
        ['XRANGE', key, low, high, *count], ['XREVRANGE', key, high, low, *count],
        ['XREAD', *count, 'STREAMS', *STREAMS, an_id(), one(an_id(), '$', '>')],
        ['XSETID', key, one('3-99', '3-999', 'x'), *maybe(rnd, 'ENTRIESADDED', '100'), *maybe(rnd, 'MAXDELETEDID', an_id())] if rnd.random() < 0.1 else add,
        *[['XGROUP', 'CREATE', key, group, one('$', '0', an_id()), *maybe(rnd, 'MKSTREAM'), *maybe(rnd, 'ENTRIESREAD', number)]] * 3,
        ['XGROUP', 'SETID', key, group, one('$', an_id())], ['XGROUP', one('DESTROY', 'SETID', 'x'), key, group],
        ['XGROUP', one('CREATECONSUMER', 'DELCONSUMER'), key, group, consumer], ['XACK', key, group, *ids()],
        ['XPENDING', key, group], ['XPENDING', key, group, *maybe(rnd, 'IDLE', idle), low, high, number, *maybe(rnd, consumer)],
        ['XCLAIM', key, group, consumer, idle, *ids(), *maybe(rnd, 'FORCE'), *maybe(rnd, 'JUSTID'), *maybe(rnd, 'RETRYCOUNT', number),
         *maybe(rnd, 'TIME', '5'), *maybe(rnd, 'LASTID', an_id())],
        ['XAUTOCLAIM', key, group, consumer, idle, low, *count, *maybe(rnd, 'JUSTID')],
        ['XINFO', 'STREAM', key, *maybe(rnd, 'FULL', *count)], ['XINFO', 'GROUPS', key], ['XINFO', 'CONSUMERS', key, group])


def geo_command(rnd):
    one = lambda *words: rnd.choice(words)
    key, member = rnd.choice(PLACES), lambda: f'm{rnd.randint(0, 60)}'
    place = lambda: [f'{one(0, 0, 171, -171) + rnd.uniform(-9.1, 9.1):.6f}', f'{one(0, 50) + rnd.uniform(-5, 5):.6f}']
    size, unit = lambda: str(rnd.randint(-20, 900)), one('km', 'km', 'MI', 'mi', 'm', 'ft', 'x')
    center, area = one(['FROMMEMBER', member()], ['FROMLONLAT', *place()]), one(['BYRADIUS', size(), unit], ['BYBOX', size(), size(), unit])
    order = [one('ASC', 'DESC'), *maybe(rnd, 'COUNT', str(rnd.randint(0, 5)))]
    options = [*order, *maybe(rnd, 'WITHDIST'), *maybe(rnd, 'WITHHASH'), *maybe(rnd, 'WITHCOORD')]
    add = ['GEOADD', key, *maybe(rnd, one('NX', 'XX')), *maybe(rnd, 'CH'), *(word for _ in range(5) for word in [*place(), member()])]
    return one(add, add, [one('GEOPOS', 'GEOHASH'), key, member(), member()], ['GEODIST', key, member(), member(), *maybe(rnd, unit)],
               ['GEOSEARCH', key, *center, *area, *options], ['GEOSEARCHSTORE', 'k1', key, *center, *area, *order],
               [one('GEORADIUS', 'GEORADIUS_RO'), key, *place(), size(), unit, *options, *maybe(rnd, 'STORE', 'k1')],
               [one('GEORADIUSBYMEMBER', 'GEORADIUSBYMEMBER_RO'), key, member(), size(), unit, *options])


def analysis_command(rnd):
    """A command for bits or HyperLogLogs, or SORT."""
    one = lambda *words: rnd.choice(words)
    key, small = rnd.choice(KEYS), lambda: str(rnd.randint(-12, 12))
    span = [small(), small(), one('BIT', 'BIT', 'BYTE', 'x')][:rnd.randint(0, 3)]
    field = lambda: [one('i', 'u') + one('1', '5', '8', '31', '63', '64'), one('', '#') + str(rnd.randint(-1, 30))]
    step = lambda: one(['GET', *field()], [*maybe(rnd, 'OVERFLOW', one('WRAP', 'SAT', 'FAIL')), one('SET', 'INCRBY'), *field(),
                                           one(small(), '300', str(2**62), str(-2**61))])
    sketches = rnd.choices(SKETCHES * 5 + KEYS[:1], k=rnd.randint(1, 3))
    return one(['BITCOUNT', key, *span], ['BITPOS', key, one('0', '1', '0', '1', '2'), *span],
               ['BITOP', one('AND', 'OR', 'XOR', 'NOT'), *rnd.choices(KEYS, k=rnd.randint(2, 4))],
               ['BITFIELD', key, *step(), *step()], ['BITFIELD_RO', key, *step()],
               ['PFADD', rnd.choice(SKETCHES), *(str(rnd.random())[:rnd.randint(4, 20)] for _ in range(one(0, 1, 5, 200)))],
               ['PFCOUNT', *sketches], one(['PFMERGE', rnd.choice(SKETCHES), *sketches], ['DEL', sketches[0]]),
               # Redis compares texts only up to their first zero byte, unless it stores the result.
               ['SORT', key, 'ALPHA', *maybe(rnd, 'DESC'), *maybe(rnd, 'BY', 'nosort'), *maybe(rnd, 'GET', '*->a'), 'STORE', rnd.choice(KEYS)],
               [one('LPUSH', 'SADD'), 'digits', str(rnd.randint(0, 7))],
               [one('SORT', 'SORT_RO'), 'digits', *maybe(rnd, 'DESC'), *maybe(rnd, 'BY', 'h*->b'), *maybe(rnd, 'LIMIT', small(), small()),
                *maybe(rnd, 'GET', 'k*'), *maybe(rnd, 'GET', '#')])


def make_command(rnd):
    """A random command, which is often wrong in some way."""
    words = rnd.choices([basic_command, stream_command, geo_command, analysis_command], [12, 5, 1, 2])[0](rnd)
    # In scripts, Redis counts PFCOUNT as a write, and has other texts for a wrong subcommand.
    if rnd.random() < 0.9 or words[0] in RANDOM | TIMES | UNSORTED | UNSORTED_PAIRS | {'XINFO', 'XPENDING', 'PFCOUNT', 'XGROUP'}:
        return words
    return [rnd.choice(['EVAL', 'EVAL', 'EVAL_RO']), rnd.choice(SCRIPTS), '0', *words]


def basic_command(rnd):
    key, field, number = (lambda: rnd.choice(KEYS)), (lambda: rnd.choice(FIELDS)), (lambda: rnd.choice(NUMBERS))
    some = lambda make: [make() for _ in range(rnd.randint(1, 4))]
    small = lambda: str(rnd.randint(-4, 4))
    bound = lambda: rnd.choice(['', '(']) + number()
    text_bound = lambda: rnd.choice(['-', '+', '[' + field(), '(' + field(), field()])
    word = lambda *words: [rnd.choice(words)] if rnd.random() < 0.4 else []
    limit = lambda: ['LIMIT', small(), small()] if rnd.random() < 0.3 else []
    counted = lambda: (lambda keys: [str(len(keys) if rnd.random() < 0.95 else 9), *keys])(some(key))
    commands = [
        lambda: ['SET', key(), field(), *word('NX', 'XX', 'GET', 'KEEPTTL', 'EX'), *word('1000', 'GET')],
        lambda: ['GET', key()], lambda: ['GETSET', key(), number()], lambda: ['GETDEL', key()],
        lambda: ['APPEND', key(), field()], lambda: ['STRLEN', key()], lambda: ['INCR', key()],
        lambda: ['INCRBY', key(), number()], lambda: ['DECRBY', key(), number()], lambda: ['INCRBYFLOAT', key(), number()],
        lambda: ['GETRANGE', key(), small(), small()], lambda: ['SETRANGE', key(), small(), field()],
        lambda: ['MGET', *some(key)], lambda: ['MSET', key(), field(), key(), field()], lambda: ['MSETNX', key(), field(), key(), field()],
        lambda: ['SETBIT', key(), str(rnd.randint(0, 40)), rnd.choice('012')], lambda: ['GETBIT', key(), str(rnd.randint(0, 40))],
        lambda: ['LCS', key(), key(), *word('LEN', 'IDX')],
        lambda: ['DEL', *some(key)], lambda: ['EXISTS', *some(key)], lambda: ['TYPE', key()],
        lambda: ['EXPIRE', key(), rnd.choice(['1000', '2000', '-1', 'x']), *word('NX', 'XX', 'GT', 'LT', 'ZZ')],
        lambda: ['TTL', key()], lambda: ['PERSIST', key()], lambda: ['EXPIRETIME', key()],
        lambda: ['RENAME', key(), key()], lambda: ['RENAMENX', key(), key()], lambda: ['COPY', key(), key(), *word('REPLACE')],
        lambda: ['KEYS', rnd.choice(['*', 'k?', 'k[0-3]', '*5', 'k[^1]', '\\k1'])], lambda: ['DBSIZE'], lambda: ['RANDOMKEY'],
        lambda: ['HSET', key(), field(), field(), *word(field())], lambda: ['HSETNX', key(), field(), field()],
        lambda: ['HGET', key(), field()], lambda: ['HMGET', key(), *some(field)], lambda: ['HDEL', key(), *some(field)],
        lambda: ['HGETALL', key()], lambda: ['HKEYS', key()], lambda: ['HLEN', key()], lambda: ['HSTRLEN', key(), field()],
        lambda: ['HINCRBY', key(), field(), number()], lambda: ['HINCRBYFLOAT', key(), field(), number()],
        lambda: ['HRANDFIELD', key(), small(), *word('WITHVALUES')],
        lambda: ['SADD', key(), *some(field)], lambda: ['SREM', key(), *some(field)], lambda: ['SISMEMBER', key(), field()],
        lambda: ['SMISMEMBER', key(), *some(field)], lambda: ['SMEMBERS', key()], lambda: ['SCARD', key()], lambda: ['SMOVE', key(), key(), field()],
        lambda: ['SINTER', *some(key)], lambda: ['SUNION', *some(key)], lambda: ['SDIFF', *some(key)],
        lambda: [rnd.choice(['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE']), key(), *some(key)], lambda: ['SINTERCARD', *counted(), *limit()[:2]],
        lambda: ['SRANDMEMBER', key(), small()],
        lambda: [rnd.choice(['LPUSH', 'RPUSH', 'LPUSHX', 'RPUSHX']), key(), *some(field)], lambda: [rnd.choice(['LPOP', 'RPOP']), key(), *word(small())],
        lambda: ['LRANGE', key(), small(), small()], lambda: ['LINDEX', key(), small()], lambda: ['LSET', key(), small(), field()],
        lambda: ['LLEN', key()], lambda: ['LTRIM', key(), small(), small()], lambda: ['LREM', key(), small(), field()],
        lambda: ['LINSERT', key(), rnd.choice(['BEFORE', 'AFTER', 'x']), field(), field()],
        lambda: ['LPOS', key(), field(), *(['RANK', small()] if rnd.random() < 0.5 else []), *(['COUNT', small()] if rnd.random() < 0.5 else [])],
        lambda: ['LMOVE', key(), key(), rnd.choice(['LEFT', 'RIGHT']), rnd.choice(['LEFT', 'RIGHT', 'x'])], lambda: ['RPOPLPUSH', key(), key()],
        lambda: ['LMPOP', *counted(), rnd.choice(['LEFT', 'RIGHT']), *(['COUNT', small()] if rnd.random() < 0.5 else [])],
        lambda: ['ZADD', key(), *word('NX', 'XX', 'GT', 'LT', 'CH'), *word('INCR', 'CH'), number(), field()],
        lambda: ['ZADD', key(), number(), field(), number(), field()], lambda: ['ZINCRBY', key(), number(), field()],
        lambda: ['ZREM', key(), *some(field)], lambda: ['ZSCORE', key(), field()], lambda: ['ZMSCORE', key(), *some(field)],
        lambda: ['ZCARD', key()], lambda: [rnd.choice(['ZRANK', 'ZREVRANK']), key(), field()],
        lambda: ['ZRANGE', key(), small(), small(), *word('REV', 'WITHSCORES'), *word('WITHSCORES')],
        lambda: ['ZRANGE', key(), bound(), bound(), 'BYSCORE', *word('REV', 'WITHSCORES'), *limit()],
        lambda: [rnd.choice(['ZRANGEBYSCORE', 'ZREVRANGEBYSCORE']), key(), bound(), bound(), *word('WITHSCORES'), *limit()],
        lambda: ['ZCOUNT', key(), bound(), bound()], lambda: [rnd.choice(['ZPOPMIN', 'ZPOPMAX']), key(), *word(small())],
        lambda: ['ZREMRANGEBYRANK', key(), small(), small()], lambda: ['ZREMRANGEBYSCORE', key(), bound(), bound()],
        lambda: ['ZRANGESTORE', key(), key(), small(), small()],
        lambda: [rnd.choice(['ZUNION', 'ZINTER', 'ZDIFF']), *counted(), *word('WITHSCORES')],
        lambda: [rnd.choice(['ZUNIONSTORE', 'ZINTERSTORE']), key(), *counted(), *(['AGGREGATE', rnd.choice(['SUM', 'MIN', 'MAX'])] if rnd.random() < 0.5 else [])],
        lambda: ['ZMPOP', *counted(), rnd.choice(['MIN', 'MAX']), *(['COUNT', small()] if rnd.random() < 0.5 else [])],
        lambda: ['ECHO', field()], lambda: ['PING'], lambda: ['GET'], lambda: ['SELECT', rnd.choice(['0', '0', '1', '99', 'x'])],
        lambda: ['MOVE', key(), '1'], lambda: ['FLUSHDB'] if rnd.random() < 0.02 else ['PING'],
    ]
    return rnd.choice(commands)()


def without_times(reply, name=None):
    """A reply to XINFO without times, and without what describes the memory of Redis."""
    if isinstance(reply, list):
        return [without_times(value, before) for before, value in zip([None, *reply], reply)]
    is_time = reply is not None and reply.startswith(b':') and len(reply) == 14
    return None if is_time or name in (b'idle', b'radix-tree-keys', b'radix-tree-nodes') else reply


def comparable(words, reply):
    name = words[0]
    if isinstance(reply, list):
        if name == 'XINFO':
            return without_times(reply)
        if name == 'XPENDING' and len(words) > 3:
            return [(entry, consumer, deliveries) for entry, consumer, _, deliveries in reply]
        if name in RANDOM:
            return len(reply)
        if name in UNSORTED:
            return sorted(reply)
        if name in UNSORTED_PAIRS:
            return sorted(zip(reply[::2], reply[1::2]))
        return reply
    if name in RANDOM and reply is not None and not reply.startswith(b'-'):
        return 'something'
    if name in TIMES and reply not in (b':-1', b':-2'):
        return 'a time'
    return reply


def content(client, database):
    """All data that the commands can reach, in a form that both servers share. `database` is selected before and after."""
    found = {}
    for number in ('0', '1'):
        client.ask('SELECT', number)
        for key in ALL_KEYS:
            kind = client.ask('TYPE', key).decode()[1:]
            read = {'string': ['PFCOUNT' if key in SKETCHES else 'GET', key], 'list': ['LRANGE', key, '0', '-1'], 'set': ['SMEMBERS', key],
                    'hash': ['HGETALL', key], 'zset': ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
                    'stream': ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0']}.get(kind)
            if read:
                found[number, key] = kind, comparable(read, client.ask(*read)), client.ask('TTL', key) != b':-1'
    client.ask('SELECT', database)
    return found


def exchange(key, redis, ours):
    """Replaces a key on each server by what the other one has. Returns what went wrong."""
    payloads = [client.ask('DUMP', key) for client in (ours, redis)]
    if payloads == [None, None]:
        return []
    replies = [client.ask('RESTORE', key, 0, payload, 'REPLACE') for client, payload in zip((redis, ours), payloads)]
    return [] if replies == [b'+OK'] * 2 else [f'RESTORE of {key[:40]}: {replies}']


class Listener:
    """Collects the keyspace notifications of a server."""

    def __init__(self, port):
        self.client, self.subscriber = Client(port), Client(port)
        assert self.client.ask('CONFIG', 'SET', 'notify-keyspace-events', 'KEAn') == b'+OK'
        self.subscriber.ask('PSUBSCRIBE', '*')

    def take(self):
        self.client.ask('PUBLISH', 'end', '')
        return [str(message[2:]) for message in iter(self.subscriber.read, [b'pmessage', b'*', b'end', b''])]


class Survivor:
    """A client of three members. Before some commands, the leader is killed, or while it runs them."""

    def __init__(self, cluster, every, rnd):
        self.cluster, self.every, self.rnd = cluster, every, rnd
        self.sent = self.kills = self.lost = self.repeated = 0
        self.dead = None
        self.database = '0'
        self.connect()

    def connect(self):
        self.client = Client(self.rnd.choice([one for one in self.cluster.members if one is not self.dead]).port)
        self.client.ask('SELECT', self.database)

    def kill_leader(self):
        if self.dead:
            self.dead.start()
            self.cluster.wait_for(self.dead)
        self.dead = self.cluster.leader()
        self.dead.kill()
        self.kills += 1

    def ask(self, words, redis):
        """Returns LOST if there is no reply. Requires: the other server has run the command."""
        self.sent += 1
        self.client.send(words)
        if self.sent % self.every == 0:
            self.kill_leader()
        for _ in range(1000):
            try:
                reply = self.client.read()
            except (OSError, EOFError):
                reply = b'-UNKNOWN'
                self.connect()
            if isinstance(reply, bytes) and reply.startswith(b'-TRYAGAIN'):  # it had no effect
                time.sleep(0.02)
            elif reply != b'-UNKNOWN' and not (isinstance(reply, bytes) and reply.startswith(b'-UNKNOWN')):
                return reply
            elif content(self.client, self.database) == content(redis, self.database):
                self.lost += 1
                return LOST
            else:
                self.repeated += 1
            self.client.send(words)
        raise TimeoutError('no member answers')


def main():
    program, *numbers = sys.argv[1:]
    count, seed, kills = (int(number) for number in (numbers + ['20000', '0', '0'][len(numbers):]))
    seed = seed or int(time.time())
    print(f'{count} random commands, seed {seed}')
    with tempfile.TemporaryDirectory() as directory, Cluster(program, directory, 3 if kills else 1) as cluster:
        with redis_server(directory) as port:
            return compare(port, cluster, count, seed, kills)


def compare(port, cluster, count, seed, kills):
    redis = Client(port)
    listeners = [] if kills else [Listener(port), Listener(cluster.members[0].port)]
    rnd = random.Random(seed)
    ours = Survivor(cluster, count // (kills + 1), random.Random(seed))
    differences = number = 0
    for number in range(count):
        words = make_command(rnd)
        if words[0] == 'SPOP':
            continue
        theirs = redis.ask(*words)
        own = ours.ask(words, redis) if kills else ours.client.ask(*words)
        if words[0] == 'SELECT' and theirs == b'+OK':
            ours.database = words[1]
            ours.client.ask(*words)  # again, because a lost connection may have been the one that selected it
        theirs = comparable(words, theirs)
        wrong = []
        if own is not LOST and comparable(words, own) != theirs:
            wrong += [f'redis:    {theirs}', f'flotilla: {comparable(words, own)}']
        if listeners and number % 50 == 0:
            wrong += exchange(rnd.choice(ALL_KEYS), redis, ours.client)
            wrong += difflib.unified_diff(*(listener.take() for listener in listeners), 'redis', 'flotilla', n=1, lineterm='')
        if not wrong:
            continue
        differences += 1
        print(f'command {number}: {[word[:40] for word in words[:20]]}', *(line[:300] for line in wrong), sep='\n  ')
        if differences == 20:
            break
        for client in (redis, ours.client):  # so that one difference does not cause others
            client.ask('FLUSHALL')
    if kills:
        print(f'{ours.kills} leaders killed; {ours.lost} replies lost, {ours.repeated} commands repeated')
    print(f'{number + 1} commands, {differences} differences')
    return 1 if differences else 0


sys.exit(main())
