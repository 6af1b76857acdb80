"""What the tests on the tables of ledger.cpp share. That program is their first argument."""
import decimal
import http.client
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterable
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'formats'))
from program import PATIENCE, Member, Program  # noqa: E402

Row = dict[str, Any]
TABLES = 'lines', 'indexed_lines'
LINE: Row = {'album': 0, 'price': '0.00', 'rebate': '0.00', 'rate': '0.0000', 'quantity': 1,
             'placed': '2026-01-31T10:30:00Z', 'day': '2026-01-31', 'hash': 0, 'gift': False, 'weight': 0, 'note': '',
             'parts': []}


class Refused(Exception):
    """The member has refused a statement."""


class LedgerCase(unittest.TestCase):
    def setUp(self) -> None:
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.program = Program(sys.argv[1])
        self.member = self.enterContext(Member(self.program, self.files / 'data'))
        self.member.wait()
        self.verb('migrate')
        self.connection = http.client.HTTPConnection(self.member.address, timeout=PATIENCE)
        self.addCleanup(self.connection.close)

    def words(self, verb: str, *words: object) -> list[str]:
        return [str(self.program.path), verb, '-c', self.member.address, *map(str, words)]

    def verb(self, verb: str, *words: object, given: str = '', status: int = 0) -> str:
        """Returns the output, or after a failure the error."""
        done = subprocess.run(self.words(verb, *words), input=given.encode(), capture_output=True, check=False,
                              env=self.program.environment, timeout=PATIENCE)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout.decode() if status == 0 else ' '.join(done.stderr.decode().split())

    def fill(self, rows: Iterable[Row], tables: Iterable[str] = TABLES) -> None:
        """Stores the rows under the keys from 1 on."""
        text = ''.join(json.dumps({'id': key, **LINE, **row}) + '\n' for key, row in enumerate(rows, 1))
        for table in tables:
            self.verb('import', table, '-', given=text)

    def result(self, statement: str, *args: object) -> Any:
        self.connection.request('POST', '/sql?consistency=local', json.dumps({'sql': statement, 'args': args}))
        answer = json.loads(self.connection.getresponse().read(), parse_float=decimal.Decimal)
        if 'error' in answer:
            raise Refused(answer['error'])
        return answer['result']


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
