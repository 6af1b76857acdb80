"""The HTTP server of a member in Python."""
import asyncio
import os
import re
import subprocess
import unittest
from datetime import datetime, timedelta, timezone

import flotilla
from flotilla import aio, remote
from support import PATIENCE, ServingCase


class Http(ServingCase):
    def test_a_member_without_http_says_so_until_it_serves_it(self):
        db = self.listen()
        status, body, headers = self.http(db, "/commands/put", '["t", "k", "%s"]' % ("v" * 1_000_000))
        self.assertEqual((status, headers["Flotilla-Error"]), (503, "unknown_command"))
        self.assertIn("serve_http()", body)
        with self.assertRaises(ConnectionError):
            self.http(db, "/tables/t?watch", Accept="text/event-stream")
        db.serve_http()
        self.assertIsNone(self.client(db).get("t", "k"))

    @unittest.skipUnless("FLOTILLA_PROGRAM" in os.environ, "it needs the path of the program `flotilla`")
    def test_a_member_without_http_leaves_no_doubt_about_a_write(self):
        words = [os.environ["FLOTILLA_PROGRAM"], "serve", self.folder / "redis", "--listen", "127.0.0.1:0", "--redis"]
        redis = self.enterContext(subprocess.Popen(words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(redis.kill)
        announced = next(line for line in redis.stdout if "This member listens at" in line)
        serving = self.serve()[0].status()["listen"]
        for address in self.listen("bare").status()["listen"], re.search(r"127.0.0.1:\d+", announced)[0]:
            # If the first member might have run the call, the refusal of the second would become OutcomeUnknown.
            with remote.Client([address, serving], timeout=PATIENCE) as client, self.fails("unknown_command", "absent"):
                client.call("absent")

    def test_the_token_the_hosts_the_origins_and_the_limits_apply(self):
        db = self.listen()
        db.serve_http(token="secret\n", hosts=["a.example", "b.example"], origins="https://shop.example",
                      body_bytes_max="1KiB", listings_max=1, heartbeat=timedelta(seconds=5))
        self.assertEqual(self.http(db, "/metrics")[0], 401)
        for headers, status in [({"Host": "b.example"}, 200), ({"Host": "c.example"}, 421),
                                ({"Origin": "https://shop.example"}, 200), ({"Origin": "https://c.example"}, 403)]:
            self.assertEqual(self.http(db, "/commands/noop", "[]", Authorization="Bearer secret", **headers)[0], status)
        with self.assertRaises(flotilla.Error) as raised:
            self.client(db, "secret").put("t", "k", "v" * 2000)
        self.assertEqual(raised.exception.status, 413)

    def test_wrong_options_are_refused(self):
        with self.fails("invalid_argument", "listen"):
            self.open("alone").serve_http()
        db = self.listen()
        for name, value in dict(token="\n", tokn="a", heartbeat=5, listings_max=0).items():
            with self.fails("invalid_argument", name):
                db.serve_http(**{name: value})
        db.close()
        self.assertRaises(flotilla.Error, db.serve_http)

    def test_what_a_member_lacks_is_refused_and_can_be_turned_on(self):
        self.commands = flotilla.Commands(standard=False)
        db, client = self.serve()
        with self.fails("unknown_command", "sql=True"):
            client.sql("SELECT 1")
        with self.fails("unknown_command", "put"):
            client.put("t", "k", "v")
        db.close()
        self.commands = flotilla.Commands(sql=True)
        db, client = self.serve("other")
        client.put("t", "k", "v")
        self.assertEqual(client.sql("SELECT key, value FROM t"), [("k", "v")])

    def test_a_live_query_follows_commands_and_does_not_keep_the_member_open(self):
        self.commands.query(lambda txn: txn.table("t").get("k"), name="look")
        db, client = self.serve()
        with client.live("look") as answers:
            self.assertEqual(next(answers).value, "")
            db.command("put", "t", "k", "v")
            self.assertEqual(next(answers).value, "v")
            db.close()

    def test_users_sign_in_and_out(self):
        self.commands = flotilla.Commands(tokens=True)
        self.commands.add(lambda txn: txn.caller, name="who")
        db, owner = self.serve()
        token = self.program(db, "token", "create", "web", "--command", "who", "--command", "flotilla:sign_in")
        web = self.client(db, token)

        async def issue():
            async with aio.Client(db.status()["listen"], token, PATIENCE) as client:
                return await client.issue_sign_in("bob", 3600)

        made = [web.issue_sign_in("a/ü", timedelta(days=1)), owner.issue_sign_in("a/ü", 3600, issuer="web"),
                asyncio.run(issue())]
        self.assertAlmostEqual(made[0].expires - datetime.now(timezone.utc), timedelta(1), delta=timedelta(hours=1))
        self.assertNotIn(made[0].token, repr(made[0]))
        phone, laptop, bob = (self.client(db, one.token) for one in made)
        self.assertEqual([phone.call("who"), made[0].caller], ["web:a/ü"] * 2)
        self.assertRaises(remote.Denied, phone.issue_sign_in, "bob", 3600)
        for _ in range(2):
            phone.sign_out()
        self.assertRaises(remote.Denied, phone.call, "who")
        self.assertEqual(laptop.call("who"), "web:a/ü")
        web.end_sign_ins("a/ü")
        self.assertRaises(remote.Denied, laptop.call, "who")
        self.assertEqual(bob.call("who"), "web:bob")
        owner.end_sign_ins("bob", issuer="web")
        self.assertRaises(remote.Denied, bob.call, "who")
