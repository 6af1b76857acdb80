"""Mistakes raise exceptions. They never crash the interpreter."""
import copy
import itertools
import queue
import subprocess
import sys
import textwrap
import threading
import types
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from unittest import mock

import flotilla
from support import PATIENCE, Case


class MisuseTest(Case):
    def test_a_closed_database_refuses_calls(self):
        db = self.open()
        subscription = db.subscribe(lambda *_: None)
        db.close()
        subscription.close()
        for call in [db.read, db.wait_ready, db.submit("noop").result, lambda: db.command("noop"), lambda: db.subscribe(id)]:
            self.assertRaises(flotilla.Error, call)

    def test_a_command_that_lacks_the_memory_to_start_runs_again(self):
        garbage, run = [], flotilla._commands._run  # ctypes then returns an arbitrary number
        unreliable = flotilla._c.CommandFn(lambda *args: garbage.pop() if garbage else run(*args))
        self.commands.add(lambda txn: "ran", name="command")
        with mock.patch.object(flotilla._commands, "_run", unreliable):
            db = self.open()
        for number in 0, 12345:
            garbage.append(number)
            self.assertEqual(db.command("command"), b"ran")

    def run_module(self, source, name):
        """Runs a module in which `call()` opens a database, and runs its function `command` as a command."""
        def call(command=None):
            self.commands = flotilla.Commands()
            self.commands.add(command or module.command, name="command")
            with self.open(name) as db:
                try:
                    module.result = db.command("command")
                except flotilla.Error as error:
                    module.result = error.code
                module.fault = db.status()["fault"]
        module = types.ModuleType("example")
        module.call, module.itself = call, module
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            exec(source, vars(module))
        module.warnings = "".join(str(one.message) for one in caught)
        return module

    def test_the_first_start_warns_if_a_command_uses_a_name_that_is_not_defined_yet(self):
        for number, source in enumerate([
            "def command(txn):\n  try: return late()\n  except Exception: return 'bad request'",
            "def command(txn): return b''.join([late() for _ in 'a'])",
            "def helper(again): return helper(0) if again else late()\ndef command(txn): return helper(1)",
            "class Row:\n  def read(self): return late()\n  def load(self): return self.read()\ndef command(txn): return Row().load()",
            "import functools\ndef add(more, txn): return late()\ncommand = functools.partial(add, 1)",
            "import contextlib\n@contextlib.contextmanager\ndef timed(): yield\n@timed()\ndef command(txn): return late()",
        ]):
            with self.subTest(source):
                module = self.run_module(source + "\ncall()", str(number))
                self.assertIn("uses the name 'late', which is not defined yet", module.warnings)

    def test_names_that_no_command_misses_cause_no_warning(self):
        for number, source in enumerate([
            "def command(txn):\n  global cache\n  cache = b'set'\n  return cache",
            "def command(txn):\n  try: return missing\n  except NameError: return b'set'",
            "class Job:\n  def submit(self): db.submit()\n  def encode(self): return b'set'\ndef command(txn): return Job().encode()",
        ]):
            with self.subTest(source):
                module = self.run_module(source + "\ncall()", str(number))
                self.assertEqual((module.result, module.warnings), (b"set", ""))

    def test_a_member_stops_if_a_command_runs_before_the_program_has_defined_a_name(self):
        stores = "def command(txn): txn.table('t')['k'] = {}\n"
        for number, source in enumerate([
            stores.format("late()") + "call()\ndef late(): return 'v'",
            stores.format("late") + "def init():\n  global late\n  late = 'v'\ncall()\ninit()",
            stores.format("late") + "call()\ndef init():\n  global late\n  late = 'v'\ninit()",
            stores.format("itself.late") + "call()\nlate = 'v'",
            "def main():\n  global command\n  " + stores.format("late") + "  call()\n  late = 'v'\nmain()",
        ]):
            with self.subTest(source):
                module = self.run_module(source, str(number))
                self.assertIn("needs the name 'late' (<string>:", module.fault["message"])
                self.assertEqual(module.result, "outcome_unknown")
                with self.open(str(number)) as db:
                    self.assertEqual(db.get("t", "k", linearizable=True), b"v")

    def test_restarts_of_the_same_program_do_not_lose_the_command_that_missed_a_name(self):
        program = textwrap.dedent("""
            import sys, flotilla
            commands = flotilla.Commands()
            @commands.add
            def uses(txn): txn.table("t")["k"] = late
            if sys.argv[2] == "corrected": late = "v"
            with flotilla.DB(sys.argv[1], commands) as db:
                if sys.argv[2] == "first": db.command("uses")
                print(db.get("t", "k", linearizable=True))
            late = "v"
            """)
        def run(name):
            return subprocess.run([sys.executable, "-c", program, self.folder / "data", name], capture_output=True, text=True)
        for name in ["first", "again", "again"]:
            self.assertIn("needs the name 'late'", run(name).stderr)
        self.assertEqual(run("corrected").stdout, "b'v'\n")

    def test_a_name_that_will_never_be_defined_only_fails_the_command(self):
        for number, source in enumerate([
            "def command(txn): return typo\ncall()",
            "def command(txn): return itself.typo\ncall()",
            "if False: import only_for_types\ndef command(txn): return only_for_types\ncall()",
            "def command(txn):\n  if not txn: late = 1\n  return late\ncall()\nlate = 1",
            "def command(txn):\n  def inner(): return late\n  inner()\n  late = 1\ncall()",
            "def command(txn): return txn.late\ncall()\nlate = 1",
            "def command(txn): return e\ntry: call()\nexcept KeyboardInterrupt as e: pass",
            "def command(txn):\n  try: late\n  except NameError: raise ValueError\ncall()\nlate = 1",
        ]):
            with self.subTest(source):
                module = self.run_module(source, str(number))
                self.assertEqual((module.result, module.fault), ("command_failed", None))

    def test_a_command_that_submits_another_fails(self):
        opened = []
        self.commands.add(lambda txn: opened[0].submit("noop") and None, name="outer")
        opened.append(self.open())
        with self.fails("command_failed", "must not call into a database"):
            opened[0].command("outer")

    def test_a_command_cannot_be_added_while_a_database_is_open(self):
        db = self.open()
        with self.fails("invalid_argument", "Add all commands before you call DB()"):
            self.commands.add(lambda txn: "yes", name="late")
        db.close()
        self.commands.add(lambda txn: "yes", name="late")
        self.assertEqual(self.open().command("late"), b"yes")

    def test_what_belongs_to_a_transaction_ends_with_it(self):
        kept = queue.Queue()

        def keep(txn, *_):
            loop = txn.table("t").items()
            kept.put((txn, txn.table("t"), loop, next(loop)))

        self.commands.add(keep)
        db = self.open()
        db.command("put", "t", "k", "v")
        with db.subscribe(keep):
            of_feed = kept.get(timeout=PATIENCE)
        db.command("keep")
        with db.read() as txn:
            keep(txn)
        db.close()
        for txn, table, loop, pair in [of_feed, kept.get(), kept.get()]:
            self.assertEqual(pair, (b"k", b"v"))
            for use in [txn.index, table.clear, table.__len__, loop.__next__, lambda: table["k"]]:
                with self.fails("closed"):
                    use()

    def test_every_exception_fails_its_command_and_rolls_it_back(self):
        class Unprintable(Exception):
            __str__ = None

        cases = [(flotilla.Error("no such order", "not_found"), "not_found", "no such order"),
                 (flotilla.Error("forged", "outcome_unknown"), "command_failed", "forged"),
                 (ValueError("\udc80"), "command_failed", "misuse_test.py:"),
                 (SystemExit(), "command_failed", "SystemExit"),
                 (MemoryError(), "command_failed", ""),
                 (Unprintable(), "command_failed", "")]

        @self.commands.add
        def fail(txn, number):
            txn.table("t")["k"] = "v"
            raise cases[int(number)][0]

        db = self.open()
        for number, (_, code, text) in enumerate(cases):
            with self.fails(code, text):
                db.command("fail", str(number))
        self.assertIsNone(db.get("t", "k"))

    def test_a_command_fails_if_it_breaks_the_rules(self):
        def endless(txn):
            return endless(txn)

        pool = self.enterContext(ThreadPoolExecutor())
        wrong = {"bytes or str": lambda txn: 5, "RecursionError": endless, "argument": lambda: None,
                 "another thread": lambda txn: pool.submit(txn.table("t").put, "k", "v").result(),
                 "must not call": lambda txn: db.get("t", "k"), "thread": lambda txn: db.close()}
        for number, function in enumerate(wrong.values()):
            self.commands.add(function, name=str(number))
        db = self.open()
        for number, text in enumerate(wrong):
            with self.fails("command_failed", text):
                db.command(str(number))
        db.command("noop")

    def test_wrong_values_are_refused(self):
        with self.fails("invalid_argument", "no option colour"):
            self.open(colour="red")
        db = self.open()
        with self.fails("in_use"):
            self.open()
        with self.fails("invalid_argument", "only a command"):
            db.read().table("t")["k"] = "v"
        self.assertRaises(TypeError, db.command, "put", "t", "k", 5)
        self.assertRaises(TypeError, copy.copy, db)
        self.assertRaises(TypeError, copy.deepcopy, db.read())
        self.assertRaises(ValueError, db.command, "noop\0")
        self.assertRaises(OverflowError, db.wait_ready, 2**32)

    def test_a_table_converts_and_reverses_like_a_dict(self):
        db = self.open()
        db.command("put", "t", "ab", "1")
        db.command("put", "t", "cd", "2")
        table = db.read().table("t")
        self.assertEqual(dict(table), {b"ab": b"1", b"cd": b"2"})
        self.assertEqual(list(table.values()), [b"1", b"2"])
        self.assertEqual(list(reversed(table)), [b"cd", b"ab"])

    def test_an_interrupted_get_leaves_no_transaction_open(self):
        def interrupt(frame, *_):
            if frame.f_code.co_name != "__del__" and next(steps) == step:
                raise KeyboardInterrupt

        db = self.open(readers_max=16)
        db.command("put", "t", "k", "v")
        for step, _ in itertools.product(range(1000), range(17)):  # each call and return, often enough to reach the limit
            steps = itertools.count()
            try:
                sys.setprofile(interrupt)
                db.get("t", "k")
                sys.setprofile(None)
                break
            except KeyboardInterrupt:
                self.assertEqual(db.get("t", "k"), b"v")
        self.assertTrue(10 < step < 999)

    def test_functions_whose_bodies_would_not_run_are_refused(self):
        async def coroutine(*_):
            pass

        for add, function in itertools.product([self.commands.add, self.open().subscribe], [coroutine, lambda *_: (yield)]):
            self.assertRaisesRegex(TypeError, "async def", add, function)

    def test_an_exception_names_the_line_of_the_application(self):
        wrong = [lambda txn: txn.table("t")["absent"],
                 lambda txn: 5]
        for number, function in enumerate(wrong):
            self.commands.add(function, name=str(number))
        db = self.open()
        for number, function in enumerate(wrong):
            with self.fails("command_failed", f"misuse_test.py:{function.__code__.co_firstlineno})"):
                db.command(str(number))

    def test_wrong_types_are_explained(self):
        self.assertRaisesRegex(TypeError, "option listen cannot be None", self.open, listen=None)
        for duration in "2h", timedelta(hours=2):
            self.assertRaisesRegex(Exception, "is 7200000 ms", self.open, election_timeout=duration, map_size="1.5GiB")
        self.assertRaisesRegex(TypeError, "flotilla.Commands", flotilla.DB, self.folder, [print])
        self.commands.add(lambda txn: txn.schedule(datetime(2030, 1, 1), "noop"), name="naive")
        with self.fails("command_failed", "time zone"):
            self.open().command("naive")

    def test_a_handler_may_raise_and_may_close_its_subscription(self):
        db, subscriptions, closed = self.open(), queue.Queue(), threading.Event()
        subscriptions.put(None)  # so the first call raises an AttributeError

        def handler(view, events):
            subscriptions.get().close()
            closed.set()

        subscriptions.put(db.subscribe(handler))
        self.assertTrue(closed.wait(PATIENCE))

    def test_a_database_and_a_transaction_can_be_closed_while_threads_use_them(self):
        db = self.open()
        db.command("put", "t", "k", "v")
        txn = db.read()
        uses = 2 * [lambda: db.command("noop"), lambda: db.get("t", "k"), lambda: list(txn.table("t")),
                    lambda: db.subscribe(lambda *_: None).close()]
        running = threading.Barrier(len(uses) + 1)

        def repeat(use):
            running.wait()
            for _ in range(1_000_000):
                use()

        with ThreadPoolExecutor(len(uses)) as pool:
            ends = [pool.submit(repeat, use) for use in uses]
            running.wait()
            for _ in range(10):
                db.command("noop")
            txn.close()
            db.close()
        for end in ends:
            self.assertIsInstance(end.exception(), flotilla.Error)

    def run_script(self, text):
        start = """
            import flotilla, os, sys, threading
            commands = flotilla.Commands()
            commands.add(lambda txn: txn.table("t").put("k", str(txn.index())), name="write")
            db = flotilla.DB("data", commands)
            db.command("write")
            db.subscribe(lambda *_: None)
            loop = db.read().table("t").items()
            next(loop)"""
        ended = subprocess.run([sys.executable, "-W", "ignore", "-c", textwrap.dedent(start + text)], cwd=self.folder,
                               timeout=PATIENCE, capture_output=True, text=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertNotIn("Traceback", ended.stderr)

    def test_the_interpreter_can_end_while_everything_is_in_use(self):
        for _ in range(3):
            self.run_script("""
            def repeat(use):
                for _ in range(1_000_000):
                    try:
                        use()
                    except flotilla.Error:
                        pass
            table = db.read().table("t")
            other_loop = table.items()
            next(other_loop)
            for use in [lambda: db.command("write"), lambda: db.submit("write"), lambda: table["k"]]:
                threading.Thread(target=repeat, args=[use], daemon=True).start()
            [db.submit("write") for _ in range(200)][0].result()""")

    def test_the_interpreter_does_not_wait_for_a_daemon_thread_that_was_reading(self):
        self.run_script("""
            import collections, itertools
            table = db.read().table("t")
            other_loop = table.items()
            next(other_loop)
            reads = map(table.get, itertools.repeat("k", 10**7))
            threading.Thread(target=collections.deque, args=[reads, 0], daemon=True).start()
            db.command("write")""")

    def test_a_forked_child_gets_errors_and_does_not_disturb_its_parent(self):
        self.run_script("""
            if os.fork() == 0:
                for use in [db.read, db.close, loop.__next__, lambda: db.command("write")]:
                    try:
                        use()
                        sys.exit("the child could use the database")
                    except flotilla.Error:
                        pass
                sys.exit()
            assert os.wait()[1] == 0
            db.command("write")""")
