"""Worker processes call three members in Python. With arguments, this file is one of those processes."""
import json
import select
import subprocess
import sys
import time
from pathlib import Path

import flotilla
from flotilla import remote
from support import PATIENCE, Case


def member(folder, address, cluster):
    commands = flotilla.Commands()

    @commands.add(typed=True)
    def draw(txn, owners: dict[str, int]) -> int:
        tickets = txn.table("tickets")
        tickets[f"{len(tickets):08}"] = json.dumps(owners)
        return len(tickets)

    with flotilla.DB(folder, commands, listen=address, cluster=cluster, election_timeout="300ms") as db:
        db.serve_http(token="secret")
        db.wait_ready(3, timeout=PATIENCE)
        for _ in sys.stdin:
            print(db.status()["role"], flush=True)


def worker(name, cluster):
    """Draws tickets without a pause. After each line of its input, it draws five more and reports."""
    with remote.Client(cluster, "secret", PATIENCE) as client:
        tickets = []
        while True:
            while not select.select([sys.stdin], [], [], 0)[0]:
                tickets.append(client.call("draw", {name: 1, "a": 2}))
            tickets += [client.call("draw", {name: 1, "a": 2}) for _ in range(5)]
            print(json.dumps(tickets), flush=True)
            if sys.stdin.readline() != "continue\n":
                return


def ask(process, line=""):
    print(line, file=process.stdin, flush=True)
    return process.stdout.readline().strip()


class Workers(Case):
    def start(self, *words):
        process = self.enterContext(subprocess.Popen([sys.executable, __file__, *words], cwd=self.folder, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def leader_of(self, members):
        deadline = time.monotonic() + PATIENCE
        while not (leaders := [address for address, process in members.items() if ask(process) == "leader"]):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        return leaders[0]

    def test_each_call_runs_once_although_the_leader_is_killed(self):
        sys.path.append(str(Path(__file__).resolve().parents[1] / "redis"))
        from member import free_ports

        addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        members = {one: self.start("member", one, one, ",".join(addresses)) for one in addresses}
        self.leader_of(members)
        workers = [self.start("worker", f"w{at}", ",".join(addresses[at:] + addresses[:at])) for at in range(3)]
        for process in workers:
            ask(process, "continue")
        killed = self.leader_of(members)
        members[killed].kill()
        members[killed].wait()
        drawn = sorted((ticket, f"w{at}") for at, process in enumerate(workers) for ticket in json.loads(ask(process)))
        self.assertEqual([ticket for ticket, _ in drawn], list(range(1, len(drawn) + 1)))

        self.start("member", killed, killed, ",".join(addresses))  # it replays its log
        for address in addresses:
            with remote.Client(address, "secret", PATIENCE) as client:
                self.assertEqual([row.value.decode() for row in client.rows("tickets")],
                                 [json.dumps({"a": 2, name: 1}) for _, name in drawn])


if __name__ == "__main__":
    {"member": member, "worker": worker}[sys.argv[1]](*sys.argv[2:])
