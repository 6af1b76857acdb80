#!/usr/bin/env python3
"""Runs random scripts on three members, which are restarted on the way and must end with the same data.

usage: script_fuzz.py FLOTILLA [SCRIPTS [RESTARTS [SEED]]]

The scripts look for everything that could differ: addresses, the order of tables, the garbage collector, and what earlier
scripts left behind. Each one stores a hash of what it saw. A restarted member has other addresses and an empty cache.
"""
import contextlib
import random
import re
import sys
import tempfile

from member import Client, Cluster
from scripts import library_calls

FRAME = '''local seen, a, b, t, weak = {}, 1, 'x', {}, setmetatable({}, {__mode = 'kv'})
local function see(...) for i = 1, select('#', ...) do seen[#seen + 1] = tostring((select(i, ...))) end end
%s
calls = calls + 1
return redis.call('rpush', 'seen', redis.sha1hex(calls .. table.concat(seen, ' ')))
'''
# E stands for an expression, S for a statement, K for a key and N for a number.
LEAVES = ['a', 'b', 't', '{}', 'N', 'N / 7', '0 / 0', 'K', 'true', 'see', 'type', '_G', 'cjson.null', 'ARGV[1]', 'math.random()',
          "collectgarbage('count')", 'string.left', '#t', 'next(t)', 'next(weak)', "redis.call('time')[2]", "('ab'):rep(N * N)"]
EXPRESSIONS = ['{E, E}', '{[E] = E}', 'function() return E end', 'coroutine.create(function() S end)', 'tostring(E)', '(E) + (E)',
               '(E) .. (E)', '(E) < (E)', 'cjson.encode(E)', 'cmsgpack.pack(E)', "redis.pcall('get', K)", "redis.pcall('spop', K)",
               "redis.pcall('hgetall', K)", "redis.call('randomkey')", 'string.dump(function() S end)', "loadstring('return {}')()"]
STATEMENTS = ['see(E)', 'a = E', 'b = E', 't[E] = E', 'weak[E] = E', 'for i = 1, N do t[{}] = i weak[{}] = i end',
              'for k, v in pairs(t) do see(k, v) end', 'for k, v in pairs(weak) do see(v) end', 't[next(t)] = nil',
              'for i = 1, 9 do S end', 'if E then S else S end', "collectgarbage('step', N)", 'collectgarbage()', 'string.left = E',
              'cjson.encode_number_precision(3)', 'math.randomseed(N)', 'error(E)', 'table.insert(t, (E))', 'table.sort(t)',
              'see(coroutine.wrap(function() S; coroutine.yield(E) end)())', 'redis.setresp(3)', "redis.call('del', K)",
              "redis.call('set', K, tostring(E))", "redis.call('sadd', K, N, tostring(E))", "redis.call('hset', K, N, tostring(E))"]


def expand(chance, text, depth=0):
    def one(match):
        choices = {'E': LEAVES + (EXPRESSIONS if depth < 4 else []), 'S': STATEMENTS if depth < 4 else ['see(E)'],
                   'K': [f"'key{chance.randrange(20)}'"], 'N': [str(chance.randrange(300))]}
        return expand(chance, chance.choice(choices[match[0]]), depth + 1)
    return re.sub(r'\b[ESKN]\b', one, text)


def load(chance, client, name):
    """Loads a new script or function, and returns the words that call it."""
    statements = [expand(chance, 'S') for _ in range(chance.randrange(3, 25))] + [f'see({chance.choice(library_calls(chance))})']
    if chance.random() < 0.02:
        statements.append("('x'):rep(2^30)")  # exceeds the limits
    body = FRAME % '\n'.join(f'see(pcall(function() {one} end))' for one in statements)
    if chance.random() < 0.7:
        return ['EVALSHA', client.ask('SCRIPT', 'LOAD', 'local calls = 0 ' + body), 0]
    client.ask('FUNCTION', 'LOAD', f"#!lua name={name}\nlocal calls = 0 redis.register_function('{name}', function(_, ARGV) {body} end)")
    return ['FCALL', name, 0]


def contents(client):
    reads = {b'+string': ['GET'], b'+set': ['SMEMBERS'], b'+hash': ['HGETALL'], b'+list': ['LRANGE', 0, -1]}
    how = {key: reads[client.ask('TYPE', key)] for key in client.ask('KEYS', '*')}
    return {key: client.ask(words[0], key, *words[1:]) for key, words in how.items()}


def restart(cluster, member, signal):
    """A member first runs its newest scripts again, which takes a while. It ends if they give other results."""
    member.kill(signal)
    member.start()
    for _ in range(10):
        with contextlib.suppress(OSError):
            return cluster.wait_for(member)
        if member.process.poll() is not None:
            break
    with open(member.log) as log:
        sys.exit('a member does not start again:\n' + log.read()[-2000:])


def main(program, scripts=3000, restarts=10, seed=1):
    chance = random.Random(seed)
    known, finished = [], 0
    with tempfile.TemporaryDirectory() as directory, Cluster(program, directory, 3) as cluster:
        clients = [Client(member.port) for member in cluster.members]
        for number in range(1, scripts + 1):
            if not known or chance.random() < 0.4:
                known.append(load(chance, chance.choice(clients), f'f{number}'))
            reply = chance.choice(clients).ask(*chance.choice([known[-1], chance.choice(known)]), number)
            finished += reply.startswith(b':')
            if number % (scripts // (restarts + 1) + 1) == 0:
                which = chance.randrange(3)
                clients[which].close()
                restart(cluster, cluster.members[which], chance.choice([9, 15]))  # with and without entries to apply again
                clients[which] = Client(cluster.members[which].port)
        first, *others = map(contents, clients)
        assert all(other == first for other in others), f'seed {seed}: the members have different data'
        for member in cluster.members:  # a member that differs gets a copy of the right data, which would hide the difference
            with open(member.log) as log:
                complaints = [line for line in log if re.search('differ|diverge', line)]
            assert not complaints, f'seed {seed}: {complaints[0]}'
        assert len(first[b'seen']) >= finished > 0.9 * scripts, f'seed {seed}: only {finished} scripts ran to their end'
    print(f'{scripts} calls of {len(known)} scripts, {finished} to their end, {restarts} restarts: all members are equal')


if __name__ == '__main__':
    main(sys.argv[1], *map(int, sys.argv[2:]))
