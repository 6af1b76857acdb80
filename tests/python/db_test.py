"""What the package does when it is used as intended."""
import asyncio
import itertools
import queue
import re
import shutil
import subprocess
import sys
import tempfile
from datetime import timedelta
from pathlib import Path

import flotilla
from support import PATIENCE, Case


def count(txn):
    counters = txn.table("counters")
    counters["n"] = str(int(counters.get("n", 0)) + 1)
    return counters["n"]


class DbTest(Case):
    def test_any_bytes_survive_a_restart(self):
        values = {b"\0": b"", b"a\0b": bytes(range(256)) * 999, "ä".encode(): b"\0"}
        with self.open() as db:
            for key, value in values.items():
                db.command("put", "t", bytearray(key), memoryview(value))
        db = self.open()
        self.assertEqual(dict(db.read().table("t").items()), values)
        self.assertEqual([db.get("t", key) for key in ("ä", "\0", "other")], [b"\0", b"", None])

    def start_twice(self, module):
        """Imports a module that opens a database and loses its redo log in a crash. Returns what it prints the second time."""
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "store.py").write_text("if True:" + module)
            command = [sys.executable, "-c", "import sys; sys.path.append(sys.argv[1]); import store", directory]
            for _ in range(2):
                ran = subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=60)
                shutil.rmtree(Path(directory, "data/redo"))
        return ran.stdout

    def test_commands_that_run_again_at_a_start_see_no_settings_and_no_signals_of_the_caller(self):
        printed = self.start_twice("""
            import decimal, os, signal, sys, flotilla
            decimal.getcontext().prec = 3
            signals = []
            signal.signal(signal.SIGUSR1, lambda *_: signals.append(1))
            commands = flotilla.Commands()
            @commands.add
            def third(txn):
                os.kill(os.getpid(), signal.SIGUSR1)
                txn.table("t")["k"] = f"{len(signals)} {decimal.Decimal(1) / 3}"
            db = flotilla.DB(sys.argv[1] + "/data", commands)
            print(db.get("t", "k"), "handled" if signals else "", flush=True)
            db.command("third")
            os._exit(0)""")
        self.assertRegex(printed, rb"'0 0\.33333+' handled")

    def test_commands_that_run_again_at_a_start_see_no_settings_of_earlier_commands(self):
        printed = self.start_twice("""
            import decimal, os, sys, flotilla
            commands = flotilla.Commands()
            @commands.add
            def third(txn):
                txn.table("t")["k"] = str(decimal.Decimal(1) / 3)
                decimal.getcontext().prec = 3
            db = flotilla.DB(sys.argv[1] + "/data", commands)
            print(db.get("t", "k"), flush=True)
            for _ in range(2):
                db.command("third")
            os._exit(0)""")
        self.assertIn(b"0.33333", printed)

    def test_commands_that_run_again_at_a_start_may_import_the_module_that_opens_the_database(self):
        printed = self.start_twice("""
            import os, sys, flotilla
            commands = flotilla.Commands()
            @commands.add
            def name(txn):
                txn.table("t")["k"] = __import__("store").__name__ if opening else "store"
            opening = True
            db = flotilla.DB(sys.argv[1] + "/data", commands)
            opening = False
            print(db.get("t", "k"), flush=True)
            db.command("name")
            os._exit(0)""")
        self.assertIn(b"store", printed)

    def test_ranges_and_prefixes_agree_with_a_sorted_list(self):
        db = self.open()
        keys = [b"a", b"ab", b"a\xff", b"a\xff\xff", b"b", b"\xff", b"\xff\0"]
        for key in keys:
            db.command("put", "t", key, key)
        table = db.read().table("t")
        self.assertEqual((len(table), list(table)), (len(keys), keys))
        bounds = [b"", b"aa", b"a" * 600, b"\xff\xff", *keys]
        for low, high, reverse in itertools.product(bounds, [None, *bounds], [False, True]):
            pairs = sorted(zip(keys, keys), reverse=reverse)
            within = [pair for pair in pairs if low <= pair[0] and (high is None or pair[0] < high)]
            self.assertEqual(list(table.items(low, high, reverse=reverse)), within)
            self.assertEqual(list(table.prefix(low, reverse=reverse)), [pair for pair in pairs if pair[0].startswith(low)])

    def test_a_loop_sees_the_writes_that_its_command_makes_ahead_of_it(self):
        def walk(table, keys):
            for key in keys:
                yield key
                if int(key[:3]) % 50 == 40 and len(key) == 3:
                    for distance in -3, 0, 2:
                        table.remove(b"%03d" % (int(key) + distance))
                        table.put(b"%03dx" % (int(key) + distance), b"")

        class Model(set):
            remove = set.discard

            def put(self, key, _):
                self.add(key)

            def keys(self, reverse):
                key = max(self) if reverse else min(self)
                while key:
                    yield key
                    key = (max if reverse else min)((one for one in self if one != key and (one < key) == reverse), default=None)

        @self.commands.add
        def edit(txn, name):
            table, model, reverse = txn.table(name), Model(b"%03d" % number for number in range(300)), name == b"reverse"
            for key in model:
                table.put(key, b"")
            seen = walk(table, (key for key, _ in table.items(reverse=reverse)))
            self.assertEqual(list(seen), list(walk(model, model.keys(reverse))))

        db = self.open()
        for name in "forward", "reverse":
            db.command("edit", name)

    def test_a_command_removes_pairs_keys_and_everything(self):
        @self.commands.add
        def edit(txn):
            tags = txn.table("tags", duplicates=True)
            for key, value in ["a2", "a1", "a3", "b1", "b2"]:
                tags.put(key, value)
            self.assertEqual([tags.remove("a", "2"), tags.remove("a", "2")], [True, False])
            del tags["b"]
            self.assertEqual(list(tags.items()), [(b"a", b"1"), (b"a", b"3")])
            tags.clear()
            return str(len(tags))

        self.assertEqual(self.open().command("edit"), b"0")

    def test_the_newest_version_of_a_command_runs(self):
        self.commands.add(lambda txn: "old", name="which")
        self.commands.add(name="which", version=2)(lambda txn: "new")
        self.assertEqual(self.open().command("which"), b"new")

    def test_a_command_asks_for_a_feature(self):
        self.commands.feature("fees")
        self.commands.feature("taxes", finished=True)
        self.commands.add(lambda txn, feature: str(txn.has(feature.decode())), name="has")
        db = self.open()
        self.assertEqual([db.command("has", name) for name in ("fees", "taxes")], [b"True", b"True"])
        with self.assertRaisesRegex(flotilla.Error, "'tips' is not registered"):
            db.command("has", "tips")

    def test_futures_give_results_and_errors_also_to_asyncio(self):
        self.commands.add(count)
        db = self.open()

        async def many():
            return await asyncio.gather(*(asyncio.wrap_future(db.submit("count")) for _ in range(100)))

        self.assertEqual(sorted(map(int, asyncio.run(many(), debug=False))), list(range(1, 101)))
        with self.fails("unknown_command", "missing"):
            db.submit("missing").result()

    def test_a_subscriber_gets_a_view_and_then_messages_and_the_changes_of_timers(self):
        @self.commands.add
        def later(txn):
            self.assertTrue(txn.cancel(txn.schedule(txn.time(), "put", "t", "k", "cancelled")))
            self.assertRaises(TypeError, txn.cancel, "00ff")
            txn.schedule(txn.time() + timedelta(milliseconds=5), "put", "t", "k", "new")
            txn.notify("news", str(txn.index()))

        db, heard = self.open(), queue.Queue()
        db.command("put", "t", "k", "old")
        with db.subscribe(lambda view, events: list(map(heard.put, [view.table("t")["k"]] if view else events))):
            self.assertEqual(heard.get(timeout=PATIENCE), b"old")
            db.command("later")
            message, change = heard.get(timeout=PATIENCE), heard.get(timeout=PATIENCE)
        self.assertEqual(message[2:], ("notify", "news", b"", b"%d" % message.index))
        self.assertEqual(change[2:], ("put", "t", b"k", b"new"))
        self.assertGreaterEqual(change.time - message.time, timedelta(milliseconds=5))

    def test_three_members_run_a_request_once_and_go_on_without_the_first(self):
        self.commands.add(count)
        self.commands.add(lambda txn: txn.table("t").put("k", f"{txn.random()} {txn.time()}"), name="draw")
        first = self.open("1", listen="127.0.0.1:0", bootstrap=True)
        second, third = (self.open(name, listen="127.0.0.1:0", join=[first.status()["listen"]]) for name in "23")
        first.wait_ready(3, timeout=PATIENCE)
        first.wait_ready(3, timeout=timedelta(seconds=PATIENCE))
        self.assertEqual(first.command("count", request_id="once"), b"1")
        first.close()
        self.assertEqual(second.command("count", request_id="once"), b"1")
        self.assertEqual(third.command("count"), b"2")
        second.command("draw")
        self.assertEqual(third.read(linearizable=True).table("t")["k"], second.get("t", "k"))

    def test_the_code_in_the_documentation_runs(self):
        page = Path(__file__).parents[2] / "docs/python.md"
        blocks = re.findall(r"```python\n(.*?)```", page.read_text().split("## Remote clients")[0], re.DOTALL)
        self.assertTrue(blocks)
        subprocess.run([sys.executable, "-W", "error", "-c", "".join(blocks)], cwd=self.folder, timeout=PATIENCE, check=True)
