#!/usr/bin/env python3
"""What Redis' own tests cannot check, because they know one server: messages, tracking and users across three members.

usage: across_members.py FLOTILLA [ARGUMENT OF unittest...]
"""
import contextlib
import signal
import sys
import tempfile
import time
import unittest

from member import Client, Cluster


class AcrossMembers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.cluster = cls.enterClassContext(Cluster(program, cls.directory, 3))

    def setUp(self):
        self.here, self.there = self.connect(0), self.connect(1)

    def connect(self, number):
        client = Client(self.cluster.members[number].port)
        self.addCleanup(client.close)
        return client

    def track(self, *options):
        """Returns a function that waits for the next keys that are invalidated for `self.here`."""
        listener = self.connect(0)
        target = listener.ask('CLIENT', 'ID')[1:]
        listener.ask('SUBSCRIBE', '__redis__:invalidate')
        self.here.ask('DBSIZE')  # this member now has the writes of earlier tests
        self.assertEqual(self.here.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', target, *options), b'+OK')
        return lambda: listener.read()[2]

    def sign_in(self, rules):
        self.assertEqual(self.there.ask('ACL', 'SETUSER', 'ann', 'reset', 'on', '>sesame-7', *rules.split()), b'+OK')
        self.assertEqual(self.here.ask('AUTH', 'ann', 'sesame-7'), b'+OK')

    def test_subscribers_get_each_message_once_and_in_one_order_while_the_leader_is_killed(self):
        leader = self.cluster.leader()
        others = [number for number, member in enumerate(self.cluster.members) if member is not leader]
        listeners, senders = [[self.connect(number) for number in others] for _ in range(2)]
        for listener in listeners:
            listener.ask('SUBSCRIBE', 'news')
        sent = []
        for turn in range(40):
            messages = [b'%d.%d' % (turn, number) for number in others]
            for sender, message in zip(senders, messages):
                sender.send(['PUBLISH', 'news', message])
            if turn == 20:
                leader.kill()
                leader.start()
            sent += [message for sender, message in zip(senders, messages) if sender.read().startswith(b':')]
        senders[0].ask('PUBLISH', 'news', 'end')
        first, second = [list(iter(lambda: listener.read()[2], b'end')) for listener in listeners]
        self.assertEqual(first, second)
        self.assertGreater(len(sent), 70)
        self.assertCountEqual([message for message in first if message in sent], sent)
        self.cluster.wait_for(leader)

    def test_shard_channels_are_apart_from_other_channels_and_patterns(self):
        self.here.ask('PSUBSCRIBE', 's*')
        self.assertEqual(self.here.ask('SSUBSCRIBE', 's'), [b'ssubscribe', b's', b':1'])
        self.there.ask('SPUBLISH', 's', 1)
        self.there.ask('PUBLISH', 's', 2)
        self.assertEqual([self.here.read(), self.here.read()], [[b'smessage', b's', b'1'], [b'pmessage', b's*', b's', b'2']])
        self.assertEqual(self.connect(0).ask('PUBSUB', 'SHARDNUMSUB', 's'), [b's', b':1'])
        self.assertEqual(self.here.ask('SUNSUBSCRIBE'), [b'sunsubscribe', b's', b':0'])

    def test_a_write_through_another_member_invalidates_a_key(self):
        long = b'k' * 600
        self.there.ask('SET', long, 1)
        self.there.ask('HSET', 'large', 'a', 'x' * 5000)
        invalidated = self.track()
        self.here.ask('EXISTS', long, 'large')
        for words, keys in (['HSET', 'large', 'a', 1], [b'large']), (['DEL', long], [long]), (['SWAPDB', 1, 2], None):
            self.there.ask(*words)
            self.assertEqual(invalidated(), keys)

    def test_a_script_that_scans_and_deletes_sees_each_key_once(self):
        self.here.ask('SELECT', 12)
        self.here.ask('MSET', *(word for number in range(6000) for word in (number, number % 3)))
        script = """local cursor, seen = '0', 0
            repeat
              local page = redis.call('SCAN', cursor)
              cursor, seen = page[1], seen + #page[2]
              for _, key in ipairs(page[2]) do if redis.call('GET', key) == '0' then redis.call('DEL', key) end end
            until cursor == '0'
            return seen"""
        self.assertEqual(self.here.ask('EVAL', script, 0), b':6000')

    def test_a_malformed_subcommand_aborts_its_transaction(self):
        client = self.connect(0)
        for words in ['XGROUP', 'CREATE', 's'], ['SCRIPT', 'LOAD'], ['OBJECT', 'nothing']:
            client.ask('MULTI')
            client.ask(*words)
            self.assertIn(b'EXECABORT', client.ask('EXEC'))

    def test_a_pattern_that_would_restrict_nothing_is_refused(self):
        client = self.connect(0)
        self.assertIn(b'resetkeys', client.ask('ACL', 'SETUSER', 'wide', '~*', '~shop:*'))
        self.assertIn(b'resetchannels', client.ask('ACL', 'SETUSER', 'wide', '&*', '&shop:*'))

    def test_a_client_of_sentinel_hears_of_a_new_leader_and_of_no_false_one(self):
        leader = self.cluster.leader()
        number = next(i for i, member in enumerate(self.cluster.members) if member is not leader)
        client = self.connect(number)
        self.assertIn(b'reserved', client.ask('PUBLISH', '+switch-master', 'mymaster a 1 evil 2'))
        client.ask('SUBSCRIBE', '+switch-master')
        leader.kill()
        self.assertEqual(client.read()[2].split()[:3], [b'mymaster', b'127.0.0.1', b'%d' % leader.port])
        leader.start()
        self.cluster.wait_for(leader)

    def test_a_client_of_sentinel_leaves_a_leader_that_is_cut_off(self):
        leader = self.cluster.leader()
        others = [member for member in self.cluster.members if member is not leader]
        client = self.connect(self.cluster.members.index(leader))
        client.ask('SUBSCRIBE', '+switch-master')
        for member in others:
            member.kill()
        self.assertEqual(client.file.read(), b'')
        for member in others:
            member.start()
        for member in self.cluster.members:
            self.cluster.wait_for(member)

    def test_watch_notices_a_swap_that_was_undone(self):
        self.there.ask('SET', 'balance', 100)
        for swaps, outcome in (2, None), (0, []):
            self.here.ask('WATCH', 'balance')
            for _ in range(swaps):
                self.there.ask('SWAPDB', 0, 9)
            self.here.ask('MULTI')
            self.assertEqual(self.here.ask('EXEC'), outcome)

    def test_client_caching_applies_within_a_transaction(self):
        invalidated = self.track('OPTIN')
        for words in ['MULTI'], ['CLIENT', 'CACHING', 'YES'], ['GET', 'k'], ['EXEC']:
            self.here.ask(*words)
        self.there.ask('SET', 'k', 3)
        self.assertEqual(invalidated(), [b'k'])

    def test_client_caching_does_not_outlast_a_command_that_was_refused(self):
        invalidated = self.track('OPTOUT')
        for words in ['CLIENT', 'CACHING', 'NO'], ['GET'], ['GET', 'k']:
            self.here.ask(*words)
        self.there.ask('SET', 'k', 4)
        self.assertEqual(invalidated(), [b'k'])

    def test_noloop_still_tracks_a_key_that_is_read_right_after_its_own_write(self):
        invalidated = self.track('NOLOOP')
        self.here.socket.sendall(b'MSET own 1 k 1\r\nMGET own k\r\n')
        self.assertEqual([self.here.read(), self.here.read()], [b'+OK', [b'1', b'1']])
        for key in b'k', b'own':
            self.there.ask('SET', key, 2)
            self.assertEqual(invalidated(), [key])

    def test_a_user_has_the_same_rights_on_all_members_and_in_scripts(self):
        self.sign_in('+@all -flushall -@admin ~ann:* %R~all:* &ann')
        for line in 'SET ann:1 1', 'GET all:1', 'PUBLISH ann 1', 'CLIENT ID', 'SORT ann:2':
            self.assertNotRegex(repr(self.here.ask(*line.split())), "^b.-", line)
        for line in ('GET bob', 'SET all:1 1', 'MSET ann:1 1 bob 1', 'FLUSHALL', 'PUBLISH bob 1', 'PSUBSCRIBE *', 'CLIENT LIST',
                     'BLPOP bob 0', 'SORT ann:2 GET bob', 'put redis:users ann +@all'):
            self.assertRegex(self.here.ask(*line.split()), b'^-NOPERM', line)
        for command in 'EVAL', 'EVAL_RO':
            self.assertEqual(self.here.ask(command, "return redis.call('get', 'ann:1')", 0), b'1')
            self.assertIn(b'no permissions', self.here.ask(command, "return redis.call('get', 'bob')", 0))
        self.here.socket.sendall(b'MULTI\r\nSET bob 1\r\nEXEC\r\n')
        self.assertEqual([self.here.read()[:7] for _ in range(3)], [b'+OK', b'-NOPERM', b'-EXECAB'])

    def test_a_wrong_password_or_rule_changes_nothing(self):
        self.sign_in('+acl|whoami')
        self.assertRegex(self.here.ask('AUTH', 'ann', 'x'), b'^-WRONGPASS')
        for wrong in '+nothing', 'nothing', '~a b':
            self.assertRegex(self.there.ask('ACL', 'SETUSER', 'ann', '-@all', wrong), b'^-ERR')
        self.assertEqual(self.here.ask('ACL', 'WHOAMI'), b'ann')
        self.there.ask('ACL', 'SETUSER', 'ann', 'off')
        self.assertRegex(self.here.ask('AUTH', 'ann', 'sesame-7'), b'^-WRONGPASS')

    def test_a_subscriber_that_loses_its_rights_gets_no_more_messages(self):
        for change in ['SETUSER', 'ann', 'resetchannels'], ['DELUSER', 'ann']:
            self.here = self.connect(0)
            self.sign_in('+@all &secret')
            self.here.ask('SUBSCRIBE', 'secret')
            self.there.ask('ACL', *change)
            self.there.ask('PUBLISH', 'secret', 1)
            self.assertRaises((EOFError, ConnectionError), self.here.read)

    def test_a_connection_of_a_deleted_user_does_not_become_that_of_a_new_one_with_its_name(self):
        self.sign_in('+get ~ann:*')
        self.there.ask('ACL', 'DELUSER', 'ann')
        self.there.ask('ACL', 'SETUSER', 'ann', 'on', '>other', '+@all', '~*')
        self.assertEqual(self.connect(0).ask('AUTH', 'ann', 'other'), b'+OK')  # so this member knows the new user
        self.assertRaises((EOFError, ConnectionError), self.here.ask, 'GET', 'bob')

    def test_revoked_rights_do_not_work_through_a_follower_that_is_behind(self):
        leader = self.cluster.leader()
        admin = self.connect(self.cluster.members.index(leader))
        number, follower = next((n, member) for n, member in enumerate(self.cluster.members) if member is not leader)
        admin.ask('SET', 'secret', 'hidden')
        admin.ask('XADD', 'secrets', '*', 'is', 'hidden')
        admin.ask('RPUSH', 'queue', 'hidden')
        admin.ask('ACL', 'SETUSER', 'bystander', 'on')
        attempts = ['SET stolen 1', 'MULTI\r\nSET allowed 1\r\nSET stolen 1\r\nEXEC', 'GET secret', 'XREAD BLOCK 1 STREAMS secrets 0',
                    'BLPOP queue 1', 'WATCH secret', 'ACL SETUSER intruder on', 'ACL DELUSER bystander', 'put loot stolen 1',
                    'CONFIG SET stream-node-max-entries 7', 'MULTI\r\nACL CAT\r\nACL SETUSER intruder on\r\nEXEC']
        # The script needs too much memory. So its entry fails, and the commands run again one by one.
        attempts += ['EVAL "local t = {} for i = 1, 999 do t[i] = string.rep(i, 2^20) end" 0\r\nPING\r\nSET stolen 1']
        for changes in (['SETUSER ann -@all +eval +ping +set resetkeys'], ['DELUSER ann'],
                        ['SETUSER ann -@all +set +multi +exec resetkeys ~allowed'],
                        ['DELUSER ann', 'SETUSER ann on >other +@all ~*']):
            admin.ask('ACL', 'SETUSER', 'ann', 'reset', 'on', '>sesame-7', '+@all', '~*')
            clients = [self.connect(number) for _ in attempts]
            for client in clients:
                self.assertEqual(client.ask('AUTH', 'ann', 'sesame-7'), b'+OK')
            follower.process.send_signal(signal.SIGSTOP)
            try:
                for change in changes:
                    self.assertIn(admin.ask('ACL', *change.split()), [b'+OK', b':1'])
                for client, attempt in zip(clients, attempts):
                    client.socket.sendall(attempt.encode() + b'\r\nQUIT\r\n')
            finally:
                follower.process.send_signal(signal.SIGCONT)
            for client, attempt in zip(clients, attempts):
                with self.subTest(changes=changes, attempt=attempt), contextlib.suppress(ConnectionError):
                    replies = client.file.read()
                    self.assertNotIn(b'hidden', replies)
                    self.assertRegex(replies, b'-NOPERM|^$|^\\+OK\r\n(\\+QUEUED\r\n)*$')  # a deleted user is disconnected
            self.assertEqual(admin.ask('EXISTS', 'stolen', 'allowed'), b':0')
            self.assertEqual(admin.ask('LLEN', 'queue'), b':1')
            self.assertEqual([name for name in admin.ask('ACL', 'USERS') if name not in (b'ann', b'default')], [b'bystander'])

    def test_the_tracking_of_a_deleted_user_does_not_get_the_rights_of_a_new_one_with_its_name(self):
        self.sign_in('+@all ~ann:*')
        invalidated = self.track('BCAST')
        self.there.ask('ACL', 'DELUSER', 'ann')
        self.there.ask('ACL', 'SETUSER', 'ann', 'on', '~*')
        self.there.ask('SET', 'bob', 1)
        self.there.ask('SWAPDB', 1, 2)  # invalidates all keys for everyone
        self.assertIsNone(invalidated())

    def test_signing_in_does_not_keep_a_subscription_that_the_user_may_not_have(self):
        self.there.ask('ACL', 'SETUSER', 'ann', 'reset', 'on', '>sesame-7', '+@all')
        self.here.socket.sendall(b'HELLO 3\r\nSUBSCRIBE secret\r\nAUTH ann sesame-7\r\nECHO still-open\r\nQUIT\r\n')
        with contextlib.suppress(ConnectionError):
            self.assertNotIn(b'still-open', self.here.file.read())

    def test_passwords_appear_neither_in_the_slow_log_nor_in_monitors(self):
        monitor = self.connect(0)
        monitor.ask('MONITOR')
        self.there.ask('CONFIG', 'SET', 'slowlog-log-slower-than', 0)
        self.sign_in('+@all')
        for shown in map(repr, [monitor.read(), self.there.ask('SLOWLOG', 'GET')]):
            self.assertIn('(redacted)', shown)
            self.assertNotIn('sesame', shown)

    def test_latency_and_info_count_slow_and_failed_commands(self):
        self.here.ask('CONFIG', 'RESETSTAT')
        self.here.ask('CONFIG', 'SET', 'latency-monitor-threshold', 1)
        self.here.ask('EVAL_RO', 'for i = 1, 5e6 do end error()', 0)
        self.here.ask('EVAL_RO')
        self.assertRegex(self.here.ask('INFO', 'commandstats'), b'cmdstat_eval_ro:calls=1,.*rejected_calls=1,failed_calls=1')
        self.assertEqual(self.here.ask('LATENCY', 'HISTOGRAM', 'eval_ro')[1][:2], [b'calls', b':1'])
        self.assertEqual(self.here.ask('LATENCY', 'LATEST')[0][0], b'command')
        self.assertEqual(self.here.ask('LATENCY', 'RESET'), b':1')

    def test_a_restarted_member_does_not_return_an_old_setting(self):
        leader = self.cluster.leader()
        follower = next(member for member in self.cluster.members if member is not leader)
        client = self.connect(self.cluster.members.index(leader))
        self.addCleanup(client.ask, 'CONFIG', 'SET', 'stream-node-max-entries', 100)
        follower.kill()
        self.assertEqual(client.ask('CONFIG', 'SET', 'stream-node-max-entries', 7), b'+OK')
        others = [member for member in self.cluster.members if member is not follower]
        for member in others:
            member.process.send_signal(signal.SIGSTOP)
        try:
            follower.start()
            late = Client(follower.port)
            self.addCleanup(late.close)
            self.assertEqual(late.ask('CONFIG', 'GET', 'maxmemory'), [b'maxmemory', b'0'])
            self.assertIn(b'maxmemory', late.ask('CONFIG', 'GET', '*'))
            late.send(['CONFIG', 'GET', 'stream-node-max-entries'])
        finally:
            for member in others:
                member.process.send_signal(signal.SIGCONT)
        self.assertEqual(late.read()[1], b'7')

    def test_a_client_that_connects_while_the_member_starts_gets_its_answer(self):
        member = self.cluster.members[2]
        for _ in range(3):
            self.here.ask('EVAL', 'for i = 1, 5e6 do end', 0)  # the start runs this again, while the port is open
            self.cluster.wait_for(member)
            member.kill()
            member.start()
            with contextlib.closing(Client(member.port, pause=0.001)) as early:
                self.assertEqual(early.ask('PING'), b'+PONG')
        self.cluster.wait_for(member)

    def test_raftremovepeer_answers_when_the_member_is_removed(self):
        with Cluster(program, self.directory, 3) as cluster:
            leader = cluster.leader()
            client = Client(leader.port)
            self.addCleanup(client.close)
            address = next(b'127.0.0.1:%d' % member.port for member in cluster.members if member is not leader)
            self.assertEqual(client.ask('RAFTREMOVEPEER', address), b'+OK')
            self.assertNotIn(address, client.ask('RAFTPEERS'))


class FullDatabase(unittest.TestCase):
    def test_each_member_accepts_deletes(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(program, directory, 3, ['--map-size', '2MiB']))
        first = Client(cluster.members[0].port)
        self.addCleanup(first.close)
        for key in range(3):
            self.assertEqual(first.ask('SET', f'small{key}', 1), b'+OK')
        self.assertEqual(first.ask('SETRANGE', 'large', 3 << 20, 'x'), b':3145729')
        deadline = time.monotonic() + 20
        for key, member in enumerate(cluster.members):
            client = Client(member.port)
            self.addCleanup(client.close)
            # A member measures its database, and the Redis server asks for the result, five times a second each.
            refused_since = None
            while refused_since is None or time.monotonic() < refused_since + 0.5:
                self.assertLess(time.monotonic(), deadline)
                if client.ask('SET', 'more', 1).startswith(b'-OOM'):
                    refused_since = refused_since or time.monotonic()
                time.sleep(0.02)
            self.assertEqual(client.ask('DEL', f'small{key}'), b':1')


if __name__ == '__main__':
    program = sys.argv.pop(1)
    unittest.main()
