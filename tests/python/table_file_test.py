"""A member in Python with a table file."""
import json

import flotilla
from flotilla import remote
from support import ServingCase

TABLES = {"users": {"key": "i64", "row": {"email": "text"}, "parts": {"by_email": {"unique": ["email"]}}}}


class TableFile(ServingCase):
    def test_a_dict_and_a_file_declare_the_same_tables_and_enforce_them_from_the_first_write(self):
        path = self.folder / "tables.json"
        path.write_text("// Saved on Windows.\r\n" + json.dumps(TABLES), encoding="utf-8-sig")
        for number, tables in enumerate([TABLES, path, str(path)]):
            self.commands = flotilla.Commands(tables=tables, sql=True)
            db, client = self.serve()
            client.transact(lambda txn: txn.put("users", number, {"email": str(number)}))
            with self.assertRaises(remote.Error) as refused:
                client.transact(lambda txn: txn.put("users", 9, {"email": "0"}))
            self.assertEqual(refused.exception.name, "duplicate")
            self.assertEqual(client.sql("SELECT count(*) FROM users"), [(number + 1,)])
            db.close()

    def test_a_mistake_names_its_line(self):
        path = self.folder / "tables.json"
        path.write_text('{"users": {"key": "i64",\n"row": {"email": "string"}}}')
        self.commands = flotilla.Commands(tables=path)
        with self.fails("invalid_argument", 'line 2: "string" is no type'):
            self.open()
