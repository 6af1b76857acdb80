"""Typed commands and queries, through each way to call them."""
import asyncio
import enum
import functools
import json
import os
import queue
import subprocess
import sys
import unittest
import uuid
import warnings
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, NewType

import flotilla
from support import PATIENCE, ServingCase

Color = enum.Enum("Color", {"RED": "red", "BLUE": "blue"})
Level = enum.Enum("Level", {"LOW": 1, "HIGH": 1000})


class Point(NamedTuple):
    x: int
    y: int


@dataclass
class Order:
    item: str
    places: list[Point]
    note: str | None = None


@dataclass
class Tree:
    children: "list[Tree]"


# A type, a value of it, and that value as a person would write it in JSON.
VALUES = [
    (int, -2**63, "-9223372036854775808"),
    (NewType("Id", int), 21, "21"),
    (bool, False, "false"),
    (float, 2.0, "2.0"),
    (float, -1e300, "-1e300"),
    (str, "21 \0 ü", r'"21 \u0000 ü"'),
    (bytes, b"\xff", '{"base64": "/w=="}'),
    (Decimal, Decimal("12.50"), '"12.50"'),
    (uuid.UUID, uuid.UUID(int=1), '"00000000-0000-0000-0000-000000000001"'),
    (date, date(2026, 12, 31), '"2026-12-31"'),
    (datetime, datetime(9999, 1, 1, 0, 0, 0, 1, timezone.utc), '"9999-01-01T01:00:00.000001+01:00"'),
    (timedelta, timedelta(seconds=-90), '"-PT1M30S"'),
    (Color, Color.BLUE, '"blue"'),
    (Level, Level.HIGH, '"HIGH"'),
    (None | Literal["a", "b"], None, "null"),
    (tuple[bytes, ...], (b"", b"a"), '["", "a"]'),
    (tuple[str, int], ("a", 1), '["a", 1]'),
    (dict[int, str], {9: "b", 10: "a"}, '{"10": "a", "9": "b"}'),
    ("Order", Order("bolt", [Point(1, 2)]), '{"places": [[1, 2]], "item": "bolt", "note": null}'),
]
WRONG = [(int, 1.5), (int, True), (int, 2**63), (int, None), (int, "many"), (bool, 1), (str, 21), (float, "NaN"),
         (Decimal, 0.1), (Decimal, "NaN"), (Decimal, "1E+999999999"), (date, "2026-02-31"), (datetime, 1767000000),
         (datetime, "1767000000"), (datetime, "0000-01-01"), (timedelta, 90), (timedelta, "90"),
         (Color, "green"), (Level, 2), (Literal["a"], "b"), (list[int], [1, "x"]), (Order, {"item": "bolt"}),
         (Order, {"item": "bolt", "places": [], "nose": ""}), (str, b"\xff"), (dict[str, int], [[b"\xff", 1]])]


def annotated(function, **annotations):
    function.__annotations__ = {"return" if name == "result" else name: hint for name, hint in annotations.items()}
    return function


class Typed(ServingCase):
    def add_echoes(self, cases):
        """Adds the commands and queries "0", "1" and so on, and a command that starts a timer for one of them."""
        seen = queue.Queue()
        for at, (hint, *_) in enumerate(cases):
            echo = annotated(lambda txn, value: seen.put(repr(value)) or value, txn="Unknown", value=hint, result=hint)
            self.commands.add(echo, name=str(at), typed=True)
            self.commands.query(echo, name=str(at), typed=True)
        self.commands.add(lambda txn, at: txn.schedule(txn.time(), at, cases[int(at)][1]), name="later")
        return seen

    def test_all_callers_pass_the_same_value(self):
        seen = self.add_echoes(VALUES)
        db, client = self.serve()
        for at, (hint, value, text) in enumerate(VALUES):
            with self.subTest(hint):
                name = str(at)
                results = [db.command(name, value, request_id=name), db.submit(name, value).result(PATIENCE),
                           db.query(name, value), asyncio.run(db.async_query(name, value))]
                self.assertEqual(set(map(repr, results)), {repr(value)})
                shown = client.call(name, value, request_id=name)  # it is the same request, so it does not run again
                self.assertEqual(client.query(name, shown), shown)
                self.assertEqual(self.http(db, f"/commands/{name}", f"[{text}]")[0], 200)
                self.program(db, "call", "--timeout", "60s", "--", name, text)
                db.command("later", name)
                self.assertEqual([seen.get(timeout=PATIENCE) for _ in range(8)], [repr(value)] * 8)
                self.assertTrue(seen.empty())

    def test_wrong_arguments_are_refused_before_the_function_runs_or_a_timer_starts(self):
        seen = self.add_echoes(WRONG)
        db, client = self.serve()
        for at, (hint, value) in enumerate(WRONG):
            for call in db.command, db.query, client.call, client.query, lambda name, _: db.command("later", name):
                with self.subTest(hint=hint, value=value, call=call), self.fails("invalid_argument"):
                    call(str(at), value)
        for call in db.command, client.call:
            with self.fails("invalid_argument", "2 given, 1 needed"):
                call("0", 1, 2)
        with self.assertRaises(subprocess.CalledProcessError) as raised:
            self.program(db, "call", "--timeout", "60s", "0", "many")
        self.assertIn("integer", raised.exception.stderr)
        self.assertTrue(seen.empty())

    def test_a_wrong_result_rolls_the_command_back(self):
        cases = [(int, None), (None, 1), (str, b"\xff"), (Color, "green"), (int, 2**64), (int, object())]
        for at, (hint, _) in enumerate(cases):
            write = annotated(lambda txn, at: txn.table("t").put("k", "v") or cases[at][1], at=int, result=hint)
            self.commands.add(write, name=str(at), typed=True)
        db = self.open()
        for at in range(len(cases)):
            with self.fails("command_failed", "has returned"):
                db.command(str(at), at)
        self.assertIsNone(db.get("t", "k"))

    def test_a_dict_may_look_like_the_json_of_bytes(self):
        self.add_echoes([(list[dict[str, str]],)])
        self.assertEqual(self.open().command("0", [{"base64": "YWJj"}]), [{"base64": "YWJj"}])

    def test_the_openapi_document_has_the_types(self):
        self.add_echoes(VALUES)
        db, _ = self.serve()
        for path in "/commands", "/openapi.json":
            post = json.loads(self.http(db, path)[1])["paths"][f"/commands/{len(VALUES) - 1}"]["post"]
            self.assertIn('"required": ["item", "places"]', json.dumps(post["requestBody"]))

    def test_a_signature_that_cannot_be_kept_is_refused(self):
        hints = [set[int], list, Any, int | str, dict[float, int], Tree, Annotated[int, "positive"], Literal[1, "a"],
                 make_dataclass("Defaulted", [("a", int | None, 1)]),
                 make_dataclass("Computed", [("a", int, field(init=False))])]
        functions = [annotated(lambda txn, value: None, value=hint, result=None) for hint in hints]
        functions += [annotated(one, value=int, result=None) for one in (lambda txn, value=1: 0, lambda txn, *value: 0)]
        for function in [*functions, annotated(lambda txn, value: None, result=None)]:
            with self.subTest(function.__annotations__), self.assertRaisesRegex(TypeError, "value"):
                self.commands.add(function, typed=True)

    def test_other_types_need_another_name(self):
        def open_with(name):
            self.commands = flotilla.Commands()
            for version in 1, 2:
                self.commands.add(annotated(lambda txn: 1, result=int), name="count", version=version, typed=True)
            self.commands.add(annotated(lambda txn: "a", result=str), name=name, version=3, typed=True)
            return self.open()

        for name in "put", "count":
            with self.fails("invalid_argument", "another name"):
                open_with(name)
        self.assertEqual(open_with("other").command("other"), "a")

    def test_a_command_cannot_gain_or_lose_its_types_while_a_timer_waits(self):
        def open_with(folder, **kinds):
            self.commands = flotilla.Commands()
            self.commands.add(lambda txn: txn.schedule(txn.time() + timedelta(days=1), "pay", "5"), name="later")
            for name, typed in kinds.items():
                pay = annotated(lambda txn, cents: None, cents=int if typed else bytes, result=None)
                self.commands.add(pay, name=name, typed=typed)
            return self.open(folder)

        for folder, typed in ("gains", False), ("loses", True):
            with open_with(folder, pay=typed) as db:
                db.command("later")
            with self.assertRaisesRegex(flotilla.Error, "'pay'.*a timer waits.*another name"):
                open_with(folder, pay=not typed)
            open_with(folder, pay=typed, pay_anew=not typed).command("pay_anew", "5")

    def test_ignored_annotations_cause_a_warning_and_the_function_still_gets_bytes(self):
        for add in self.commands.add, self.commands.query:
            for at, hint in enumerate([int, "str", list[int], int | None, "no type"]):
                with self.assertWarnsRegex(RuntimeWarning, "count.*typed=True") as caught:
                    add(name=str(at))(annotated(lambda txn, count: count * 2, count=hint))
                self.assertTrue(os.path.samefile(caught.filename, __file__))
        self.assertEqual(self.open().command("0", "21"), b"2121")

    @unittest.skipIf(sys.version_info < (3, 14), "annotations are lazy since Python 3.14")
    def test_lazy_annotations_and_aliases_work(self):
        names = {}
        exec("type Cents = int\ntype Nested = list[Nested]\n"
             "def double(txn: Unknown, cents: Cents) -> list[Cents]: return [cents, 2 * cents]\n"
             "def misspelt(txn, cents: Cnets) -> int: pass\n"
             "def nested(txn, lists: Nested) -> int: pass\n", names)
        self.commands.add(names["double"], typed=True)
        with self.assertRaisesRegex(NameError, "Cnets"):
            self.commands.add(names["misspelt"], typed=True)
        with self.assertRaisesRegex(TypeError, "contain itself"):
            self.commands.add(names["nested"], typed=True)
        with self.assertWarnsRegex(RuntimeWarning, "cents.*typed=True"):
            self.commands.add(names["double"], name="untyped")
        self.assertEqual(self.open().command("double", 21), [21, 42])

    def test_true_annotations_cause_no_warning(self):
        double = annotated(lambda txn, count: str(count * 2), count=int)
        with warnings.catch_warnings(action="error"):
            for hint in bytes, "bytes | None", Any, object, NewType("Key", bytes), Annotated[bytes, "a key"]:
                self.commands.add(annotated(lambda txn, key: "", txn=flotilla.WriteTxn, key=hint, result=str))
            self.commands.add(functools.wraps(double)(lambda txn, *args: double(txn, *map(int, args))))
