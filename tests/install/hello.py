"""The README's program, in Python."""
import flotilla

commands = flotilla.Commands()


@commands.add
def greet(txn, name):
    visits = txn.table("visits")
    visits[name] = str(int(visits.get(name, 0)) + 1)
    return visits[name]


with flotilla.DB("hello.data", commands) as db:
    print("hello, visit number", int(db.command("greet", "alice")))
