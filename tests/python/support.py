import contextlib
import tempfile
import unittest
from pathlib import Path

import flotilla

PATIENCE = 60  # seconds; only a failing test waits so long


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.commands = flotilla.Commands()

    def open(self, name="data", **options):
        return self.enterContext(flotilla.DB(self.folder / name, self.commands, command_timeout_ms=PATIENCE * 1000, **options))

    @contextlib.contextmanager
    def fails(self, code, text=""):
        with self.assertRaises(flotilla.Error) as raised:
            yield
        self.assertEqual(raised.exception.code, code, raised.exception)
        self.assertIn(text, str(raised.exception))
