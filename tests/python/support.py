import contextlib
import http.client
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import flotilla
import flotilla.remote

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


class ServingCase(Case):
    def listen(self, name="data"):
        db = self.open(name, listen="127.0.0.1:0", bootstrap=True)
        db.wait_ready(timeout=PATIENCE)
        return db

    def serve(self, name="data"):
        db = self.listen(name)
        db.serve_http()
        return db, self.client(db)

    def client(self, db, token=None):
        return self.enterContext(flotilla.remote.Client(db.status()["listen"], token, PATIENCE))

    def http(self, db, path, body=None, **headers):
        with contextlib.closing(http.client.HTTPConnection(db.status()["listen"], timeout=PATIENCE)) as connection:
            connection.request("POST" if body else "GET", path, body and body.encode(), headers)
            response = connection.getresponse()
            return response.status, response.read().decode(), response.headers

    def program(self, db, verb, *words):
        if "FLOTILLA_PROGRAM" not in os.environ:
            self.skipTest("it needs the path of the program `flotilla`")
        command = [os.environ["FLOTILLA_PROGRAM"], verb, "-c", db.status()["listen"], *words]
        return subprocess.run(command, text=True, capture_output=True, check=True, timeout=PATIENCE).stdout
