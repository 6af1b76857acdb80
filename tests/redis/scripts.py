#!/usr/bin/env python3
"""What Redis' own tests do not check about scripts: their limits, their isolation, and our versions of Lua's libraries.

usage: scripts.py FLOTILLA [ARGUMENT OF unittest...]      ALL=1: also the attacks that CI has no time for
"""
import os
import random
import resource
import shutil
import subprocess
import sys
import tempfile
import unittest

from member import Client, Cluster, free_ports

BIG = "local s = string.rep('1', 4e6) "
NEST = 'local t = {} for i = 1, 60 do t = {t, t, t, t} end '
ENDLESS = [
    'while true do pcall(function() while true do end end) end',
    "string.find(string.rep('a', 99), string.rep('a*', 30) .. 'b')",
    "while true do string.rep('', 2^31 - 1) end",
    'while true do table.insert({}, -2^31 + 1, 1) end',
    BIG + "local t = s .. '2' while s < t do end",
    'local t = {} for i = 1, 5e5 do t[i] = 1 end for i = 1, 5e5 do t[i] = nil end while not next(t) do end',
    "local s = 'x' while true do pcall(function() s = s .. s end) end",
]
MORE_ENDLESS = [
    'local function f() while true do end end while true do xpcall(f, f) end',
    'while true do coroutine.resume(coroutine.create(function() while true do end end)) end',
    'local function f() return f() end f()',
    'local t = {} while true do t = {t} end',
    'while true do collectgarbage() end',
    'while true do pcall(error) end',
    "while true do redis.pcall('nothing') end",
    "while true do redis.call('incr', 'n') end",
    BIG + 'while true do local t = s .. s end',
    BIG + 'while true do local n = s + 1 end',
    BIG + 'while true do s:sub(2) end',
    BIG + "while true do s:gsub('.', '%0') end",
    BIG + "while true do s:find('2', 1, true) end",
    BIG + 'while true do pcall(table.concat, {s, s, {}}) end',
    BIG + 'local t = {} for i = 1, 1e5 do t[i] = s end table.sort(t)',
    'local t = {} for i = 1, 2e5 do t[struct.unpack("d", struct.pack("II", 2^30 - i, 2^30 + i))] = 1 end',
    "loadstring('local a return a' .. string.rep(' or a', 6e4))",
    "local f = '%99.99f' while true do f:format(1e308) end",
    NEST + 'cjson.encode(t)',
    NEST + 'cmsgpack.pack(t)',
    NEST + 'return t',
]
# Lua's hash skips the last bytes but one of a long string.
COLLIDING = "local t, p = {}, ('x'):rep(250) for i = 1, %d do t[i] = p .. (1e5 + i) .. 'x' end "
# These end by themselves if their work is charged too little.
EXPENSIVE = [
    'for i = 1, 2e4 do math.fmod(1e308, 3e-308) end',
    "for i = 1, 1e4 do string.format('%.99f', 1e308) end",
    COLLIDING % 8000,
    COLLIDING % 2000 + "for i = 1, 1e5 do local s = p .. '101999x' end",
    COLLIDING % 2000 + 'for i = 1, 1e5 do t[1999]:sub(1) end',
    # These keys collide only when the table grows for the last one.
    'local t = {} for i = 1, 2^14 + 1 do t[2^52 + i * (2^15 - 1)] = 1 end',
]
# Describes the results of a call exactly. Errors have other texts than in Redis.
SHOW = '''local function show(v)
  if type(v) ~= 'table' then return type(v) .. (type(v) == 'number' and string.format('%.17g', v) or tostring(v)) end
  local all = {}
  for key, one in pairs(v) do all[#all + 1] = show(key) .. '=' .. show(one) end
  table.sort(all)
  return '{' .. table.concat(all, ',') .. '}'
end
local results = {pcall(loadstring('return ' .. ARGV[1]))}
return results[1] and show(results) or 'error'
'''


def library_calls(chance):
    """Returns some random calls of the functions that are our own code."""
    pick = chance.choice

    def text(pieces, most):
        return '[==[' + ''.join(chance.choices(pieces, k=chance.randrange(most))) + ']==]'

    def number():
        return f'{pick(["", "-"])}(2^{pick([0, 5, 7, 8, 15, 16, 31, 32, 40])} + {pick([-1, 0, 1, 0.5, 0.1])})'

    def value(depth=0):
        if depth > 2 or chance.random() < 0.5:
            return pick([number(), 'true', 'cjson.null', r'"a/\"\n\1\127\200"', f'("x"):rep({pick([0, 31, 32, 256])})'])
        key = pick(['', '', 'a=', '[3]=', '[30]='])
        return '{' + key + ','.join(value(depth + 1) for _ in range(1 if key else pick([0, 1, 3]))) + '}'

    subject = text('aab1 (-).', 9)
    pattern = text([*'aab..*+-?^$()[]%', '%a', '%D', '%s', '%.', '[ab]', '[^a-c]', '[%d-]', '(.)', '(a*)', '()', '%1', '%b()', '%f[%w]'], 5)
    layout = '"' + pick(['', '>', '!4', '<!']) + ''.join(chance.choices([*'bBhHlLfdx', 'i3', 'I2', 'i', 's', 'c1'], k=3)) + '"'
    packed = f'struct.pack({layout}, {number()}, {number()}, {number()})'
    replacement = pick(['"x"', '"%0%%"', '"%1"', '"%2"', '{a=1}', 'string.upper', '"-", 1'])
    json = [*'[]{},: 1-', '"a"', '{"b":', '2.5e1', 'null', 'true', r'"\u00e9\ud83d\ude00\t"', r'"\x"', r'"\ud83d"']
    return [f'string.{pick(["find", "match"])}({subject}, {pattern}, {chance.randint(-3, 4)})',
            f'string.gsub({subject}, {pattern}, {replacement})',
            f'(function(f) return {{f()}}, {{f()}}, {{f()}} end)(string.gmatch({subject}, {pattern}))',
            f'cjson.encode({value()})', f'cjson.decode(cjson.encode({value()}))', f'cjson.decode({text(json, 5)})',
            f'cmsgpack.pack({value()})', f'cmsgpack.unpack(cmsgpack.pack({value()}, 1):sub(1, {pick([-1, -3])}))',
            packed, f'struct.unpack({layout}, {packed})', f'struct.size({layout})',
            f'bit.{pick("tobit bnot bswap band bor bxor lshift rshift arshift rol ror tohex".split())}({number()}, {chance.randint(-9, 40)})',
            f'math.randomseed({chance.randrange(1000)}), math.random(), math.random(-5, 500)']


class Scripts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        resource.setrlimit(resource.RLIMIT_STACK, (1 << 20, 1 << 20))  # the threads of the member must not depend on it
        no_deadline = ['--set', 'command_timeout_ms=86400000']  # a script ends after a number of steps, not of seconds
        cls.cluster = cls.enterClassContext(Cluster(program, cls.directory, 1, no_deadline))

    def setUp(self):
        self.client = self.connect(self.cluster.members[0].port)
        self.client.ask('FLUSHALL')

    def connect(self, port):
        client = Client(port, timeout=100)
        self.addCleanup(client.close)
        return client

    def eval(self, script):
        return self.client.ask('EVAL', script, 0)

    def test_an_endless_script_is_stopped_and_writes_nothing(self):
        for script in ENDLESS + (MORE_ENDLESS if os.environ.get('ALL') else []):
            with self.subTest(script):
                self.assertRegex(self.eval("redis.call('set', 'a', 1) " + script), b'^-ERR .*was stopped')
                self.cluster.wait_for(self.cluster.members[0])
                self.assertIsNone(self.client.ask('GET', 'a'))

    def test_slow_functions_and_collisions_are_charged(self):
        most_steps = "string.rep('', 2.2e8) "
        self.assertIsNone(self.eval(most_steps + COLLIDING % 2000))
        for script in EXPENSIVE:
            with self.subTest(script):
                self.assertIn(b'was stopped', self.client.ask('EVAL_RO', most_steps + script, 0) or b'')

    def test_the_work_of_commands_counts_also_in_a_script_that_only_reads(self):
        self.client.ask('SET', 'a', 'x' * 4_000_000)
        self.assertIn(b'was stopped', self.client.ask('EVAL_RO', "for i = 1, 1000 do redis.call('strlen', 'a') end return ''", 0))

    def test_a_stopped_script_does_not_affect_its_pipeline(self):
        self.client.socket.sendall(b'INCR n\r\nEVAL "string.rep(1, 2^30)" 0\r\nINCR n\r\n')
        self.assertEqual([self.client.read()[:4] for _ in range(3)], [b':1', b'-ERR', b':2'])

    def test_an_error_keeps_earlier_writes_as_in_redis(self):
        self.assertRegex(self.eval("redis.call('set', 'a', 1) error('x')"), b'^-ERR user_script:1: x script: .*:1.$')
        self.assertEqual(self.client.ask('GET', 'a'), b'1')

    def test_deep_recursion_is_an_error_even_with_a_small_stack(self):
        for script in ['local function f() f() end f()', "local function f() ('x'):gsub('.', f) end f()",
                       'local function f() coroutine.wrap(f)() end f()', "('a'):rep(1e5):find(('a?'):rep(1e5))",
                       "cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e6))", r"cmsgpack.unpack(('\145'):rep(1e6))",
                       'cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)', 'return ' + '(' * 9999,
                       'unpack({}, 0, 2^31 - 1)', 'unpack({}, -2^31, 2^31 - 1)']:
            self.assertRegex(self.eval(script), b'^-ERR .*user_script', script[:60])

    def test_the_error_for_two_wrong_arguments_does_not_depend_on_the_compiler(self):
        for script in 'unpack(1, {})', 'string.rep({}, {})':
            self.assertIn(b'bad argument #1', self.eval(script))

    def test_nothing_leads_out_of_the_sandbox(self):
        for name in 'os io debug package require module dofile loadfile load getfenv setfenv newproxy print'.split():
            self.assertIn(b'nonexistent global', self.eval(f'return {name}'))
        self.assertIn(b'compiled code', self.eval(self.eval('return string.dump(function() end)')))

    def test_a_script_leaves_nothing_behind(self):
        probe = "return {tostring({}), collectgarbage('count') * 1024, ('a'):upper(), cjson.encode(1 / 3)}"
        first = self.eval(probe)
        self.assertEqual(self.eval("getmetatable('').__index = {} cjson.encode_number_precision(1) return 1"), b':1')
        self.assertEqual(self.eval(probe), first)
        self.client.ask('FUNCTION', 'LOAD', "#!lua name=l\nlocal n = 0 redis.register_function('f', function() n = n + 1 return n end)")
        self.assertEqual([self.client.ask('FCALL', 'f', 0) for _ in range(2)], [b':1', b':1'])

    def test_large_work_fits_within_the_limits(self):
        self.assertEqual(self.eval("local s, n = ('x'):rep(2e5), 0 for i = 1, #s do n = n + s:byte(i) end return n"), b':24000000')
        self.assertEqual(self.eval("local s, m = '', ('x'):rep(1e6) for i = 1, 15 do s = s .. m end return #s"), b':15000000')

    def test_a_collection_after_a_call_with_open_results_keeps_all_registers(self):
        def names(count):
            return ','.join(f'a{i}' for i in range(count))
        large_frame = ("local s, n = ('x'):rep(3e4), 0 for i = 1, 2e4 do type(s:sub(i % 1000 + 1)) "
                       f"local {names(100)} a99 = {{i}} n = n + a99[1] end return n")
        freed_object = (r"local s = ('\5\3\5\3\5\3\5\3\5\5\3'):rep(8e5) for i = 1, 12 do "
                        f"do local {names(30)} = 1 local z = s:sub(i * 999) a29 = z end "
                        "type(s:sub(i)) type(s:sub(i + 50)) local t = s .. i t = s .. -i t = i .. s end return 1")
        self.assertEqual(self.eval(large_frame), b':200010000')
        self.assertEqual(self.eval(freed_object), b':1')

    @unittest.skipUnless(shutil.which('redis-server'), 'redis-server is missing')
    def test_the_libraries_answer_as_in_redis(self):
        port, = free_ports(1)
        server = self.enterContext(subprocess.Popen(['redis-server', '--bind', '127.0.0.1', '--port', str(port), '--save', ''],
                                                    cwd=self.directory, stdout=subprocess.DEVNULL, env={**os.environ, 'LC_ALL': 'C'}))
        self.addCleanup(server.kill)
        real = self.connect(port)
        real.ask('FUNCTION', 'LOAD', "#!lua name=moved\nredis.register_function('g', function() return 7 end)" + ' ' * 99)
        for source, target in (real, self.client), (self.client, real):
            self.assertEqual(target.ask('FUNCTION', 'RESTORE', source.ask('FUNCTION', 'DUMP'), 'FLUSH'), b'+OK')
            self.assertEqual(target.ask('FCALL', 'g', 0), b':7')
        chance = random.Random(1)
        for _ in range(3000 if os.environ.get('ALL') else 300):
            calls = library_calls(chance)
            for call in calls:
                for client in self.client, real:
                    client.send(['EVAL_RO', SHOW, 0, call])
                self.assertEqual(self.client.read(), real.read(), call)


if __name__ == '__main__':
    program = sys.argv.pop(1)
    unittest.main()
