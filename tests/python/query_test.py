"""Queries and callers in a member that runs inside Python."""
import asyncio
import os
import signal
import subprocess
import sys
import textwrap
import threading
import unittest

from support import PATIENCE, Case


class QueryTest(Case):
    def test_a_query_reads_and_its_transaction_ends_with_it(self):
        kept = []

        @self.commands.query
        def joined(txn, separator):
            kept.append(txn.table("t"))
            return separator.join(txn.table("t").values()) + txn.caller.encode()

        db = self.open()
        db.command("put", "t", "a", "1")
        db.command("put", "t", "b", "2")
        self.assertEqual([db.query("joined", "\0"), db.query("joined", "", linearizable=True)], [b"1\x002", b"12"])
        with self.fails("closed"):
            kept[0].get("a")

    def test_the_mistakes_of_a_query_reach_its_caller(self):
        self.commands.query(lambda txn: txn.table("t").put("k", "v"), name="write")
        self.commands.query(name="number")(lambda txn: 7)
        self.commands.query(lambda txn: 1 / 0, name="divide")
        self.assertRaises(TypeError, self.commands.query, "name")
        self.assertRaises(TypeError, self.commands.query, asyncio.sleep)
        db = self.open()
        for name, code, text in [("write", "invalid_argument", "only a command"), ("put", "unknown_command", "put"),
                                 ("number", "command_failed", "not int"), ("divide", "command_failed", "ZeroDivision")]:
            with self.fails(code, text):
                db.query(name)
            with self.fails(code, text):
                asyncio.run(db.async_query(name))
        with self.fails("invalid_argument", "already open"):
            self.commands.query(lambda txn: "", name="late")

    def test_a_query_that_reads_forever_ends_with_its_timeout(self):
        self.commands.query(lambda txn: any(iter(lambda: txn.table("t").get("other"), 0)), name="forever")
        db = self.open()
        db.command("put", "t", "k", "v")
        with self.fails("timeout"):
            db.query("forever", timeout=0.01)

    def test_ctrl_c_in_a_query_reaches_the_program(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        self.commands.query(lambda txn: signal.raise_signal(signal.SIGINT), name="interrupted")
        self.assertRaises(KeyboardInterrupt, self.open().query, "interrupted")

    def test_queries_run_at_the_same_time_and_beside_the_event_loop(self):
        together = threading.Barrier(4, timeout=PATIENCE)

        @self.commands.query
        def meet(txn, name):
            together.wait()
            return name

        db = self.open(query_threads=3)

        async def main():
            queries = asyncio.gather(*(db.async_query("meet", name) for name in "abc"))
            await db.async_command("put", "t", "k", "v")
            await asyncio.to_thread(together.wait)
            return await queries

        self.assertEqual(asyncio.run(main(), debug=False), [b"a", b"b", b"c"])
        self.assertEqual(db.get("t", "k"), b"v")

    def test_the_interpreter_can_end_while_queries_run(self):
        script = """
            import asyncio, flotilla, threading, time
            commands, running = flotilla.Commands(), threading.Semaphore(0)

            @commands.query
            def busy(txn):
                running.release()
                for _ in range(100):
                    time.sleep(0)

            def repeat(use):
                while True:
                    try:
                        use()
                    except flotilla.Error:
                        return

            db = flotilla.DB("data", commands)
            for use in [lambda: db.query("busy"), lambda: asyncio.run(db.async_query("busy"))] * 3:
                threading.Thread(target=repeat, args=[use], daemon=True).start()
            for _ in range(20):
                running.acquire()"""
        for _ in range(2):
            ended = subprocess.run([sys.executable, "-W", "ignore", "-c", textwrap.dedent(script)], cwd=self.folder,
                                   timeout=PATIENCE, capture_output=True, text=True)
            self.assertEqual(ended.returncode, 0, ended.stderr)
            self.assertNotIn("Traceback", ended.stderr)

    @unittest.skipUnless("FLOTILLA_PROGRAM" in os.environ, "it needs the path of the program `flotilla`")
    def test_commands_and_queries_know_the_name_of_a_token(self):
        self.commands = type(self.commands)(tokens=True)
        self.commands.add(lambda txn: f"<{txn.caller}>", name="who")
        self.commands.query(lambda txn: f"<{txn.caller}>", name="who")
        db = self.open(listen="127.0.0.1:0", bootstrap=True)
        db.wait_ready()

        def run(verb, *words):
            command = [os.environ["FLOTILLA_PROGRAM"], verb, "-c", db.status()["listen"], *words]
            return subprocess.check_output(command, text=True, timeout=PATIENCE)

        token = self.folder / "token"
        token.write_text(run("token", "create", "alice", "--command", "who", "--query", "who"))
        for verb in "call", "query":
            self.assertIn("<alice>", run(verb, "--token", token, "who"))
        self.assertEqual([db.command("who"), db.query("who")], [b"<>", b"<>"])
