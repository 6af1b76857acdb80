#!/usr/bin/env python3
"""auction_test.py AUCTION: bidders bid and viewers follow the board, while each of three members is killed as leader.

Each step waits for the progress of the others, so a busy machine only makes it slower.
"""
import collections
import contextlib
import http.client
import itertools
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib/python"))
from flotilla.remote import Client, Denied, Error  # noqa: E402

PATIENCE_SECONDS = 90  # only ends a test that hangs
LOTS = (1, 2, 3, 4)  # all bidders fight for the first, and each has one more, so that the slowest wins at times too


class Cluster:
    def __init__(self, program, directory):
        self.program, self.directory = program, directory
        # At an address of its own, no other test takes the port of a member that is down.
        host = "127.%d.%d.%d" % tuple(random.randrange(1, 255) for _ in range(3))
        with contextlib.ExitStack() as sockets:
            ports = [sockets.enter_context(socket.create_server((host, 0))).getsockname()[1] for _ in range(3)]
        self.addresses = [f"{host}:{port}" for port in ports]
        self.environment = {**os.environ, "FLOTILLA": ",".join(self.addresses)}
        self.processes, self.clients = {}, []

    def start(self, address):
        everybody = ",".join(self.addresses)
        words = ["serve", self.directory / address, "--http", "--listen", address, "--cluster", everybody]
        with open(self.directory / f"{address}.log", "a") as log:
            self.processes[address] = subprocess.Popen([self.program, *words], stdout=log, stderr=log)

    def kill(self, name):
        self.processes[name].kill()
        self.processes.pop(name).wait()

    def run(self, *words):
        done = subprocess.run([self.program, *words], env=self.environment, capture_output=True, text=True)
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout.strip()

    def client(self, token):
        self.clients.append(Client(self.addresses, token, PATIENCE_SECONDS))
        return self.clients[-1]

    def close(self):
        for client in self.clients:
            client.close()
        for name in list(self.processes):
            self.kill(name)

    def leads(self, address):
        """Hands the leadership to this member, and returns whether it has it."""
        subprocess.run([self.program, "transfer", address], env=self.environment, capture_output=True)
        with request(address, "GET", "/status") as answer:
            return json.load(answer)["role"] == "leader"


@contextlib.contextmanager
def request(address, method, path, token=None, headers=None, body=None):
    headers = {**(headers or {}), **({"Authorization": f"Bearer {token}"} if token else {})}
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)) as connection:
        connection.request(method, path, body, headers)
        with connection.getresponse() as answer:
            yield answer


def in_turn(addresses, stopped):
    """Yields the members again and again. The pause keeps a client from spinning while there is no leader."""
    for address in itertools.cycle(addresses):
        if stopped.wait(0.01):
            return
        yield address


# ---- Viewers. Each yields (index, board), and returns when its token is revoked.

def view_by_events(cluster, token, stopped, events_per_member):
    """Local reads leave the order to Last-Event-ID alone, also on a member that is catching up."""
    headers = {}
    for address in in_turn(cluster.addresses, stopped):
        with contextlib.suppress(ConnectionError, http.client.HTTPException):
            with request(address, "GET", "/queries/board?watch&consistency=local", token, headers) as answer:
                if answer.status == 401:
                    return
                assert answer.status == 200 or answer.status >= 500, answer.read()
                results = (event for event in events_in(answer) if event.get("event") == "result")
                for event in itertools.islice(results, events_per_member):
                    data = json.loads(event["data"])
                    assert event["id"] == str(data["index"]), event
                    headers["Last-Event-ID"] = event["id"]
                    yield data["index"], data["result"]


def events_in(answer):
    event = {}
    for line in answer:
        if line == b"\n":
            yield event
            event = {}
        else:
            name, _, event[name] = line.decode().rstrip("\n").partition(": ")


def view_by_python(cluster, token, stopped):
    with cluster.client(token) as client:
        answers = client.live("board")
        while not stopped.is_set():
            try:
                answer = next(answers)
                yield answer.index, answer.value
            except Denied:
                return
            except Error as error:
                assert error.code in ("no_leader", "timeout"), error


def view_by_program(cluster, token):
    """This is the Client of C++."""
    process = subprocess.Popen([cluster.program, "query", "--watch", "--json", "board"], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True, env={**cluster.environment, "FLOTILLA_TOKEN": token})
    cluster.processes["viewer"] = process
    for line in process.stdout:
        answer = json.loads(line)
        yield answer["index"], answer["result"]
    complaint = process.stderr.read()
    assert process.wait() == 1 and "revoked" in complaint, complaint


# ---- Bidders. Each returns the id of the bid, or None if it was too low.

def bid_by_python(client, offer):
    try:
        return client.call("bid", offer)
    except Error as error:
        assert error.name == "too_low", error
        return None


def bid_by_http(cluster, token, stopped, offer):
    """Has each bid answered by two members, as if the first reply had been lost."""
    headers, answers = {"Idempotency-Key": f"bid {offer['amount']}"}, []
    for address in in_turn(random.sample(cluster.addresses, 3), stopped):
        with contextlib.suppress(ConnectionError, http.client.HTTPException):
            with request(address, "POST", "/commands/bid", token, headers, json.dumps(offer)) as answer:
                if answer.status < 500:
                    answers.append(json.load(answer))
        if len(answers) == 2:
            assert answers[0] == answers[1] and ("result" in answers[0] or answers[0]["name"] == "too_low"), answers
            return answers[0].get("result")


class Auction:
    def __init__(self, cluster, threads, stopped):
        self.cluster, self.threads, self.stopped = cluster, threads, stopped
        self.amounts = itertools.count(1)
        self.is_over = threading.Event()
        self.acknowledged = collections.defaultdict(list)  # (id, bid) by bidder
        self.views = {}  # (index, board) by viewer
        self.bidders, self.viewers = [], []

    def add_bidder(self, name, place):
        acknowledged, lots = self.acknowledged[name], (1, 2 + len(self.bidders))

        def bid():
            while not self.is_over.is_set() and not self.stopped.wait(0.002):
                offer = {"lot": random.choice(lots), "amount": next(self.amounts)}
                if number := place(offer):
                    acknowledged.append((number, {**offer, "bidder": name}))
        self.bidders.append(self.threads.submit(bid))

    def add_viewer(self, name, results):
        self.views[name] = seen = []
        self.viewers.append(self.threads.submit(lambda: [seen.append(result) for result in results]))

    def wait_until(self, what, holds):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not holds():
            for task in self.bidders + self.viewers:
                if task.done():
                    task.result()
            assert time.monotonic() < deadline, f"waited in vain until {what}"
            time.sleep(0.02)

    def wait_for_progress(self):
        """Waits until each bidder has won with a new bid, and each viewer has seen one."""
        first = next(self.amounts)
        for name, bids in self.acknowledged.items():
            self.wait_until(f"{name} bids", lambda: bids and bids[-1][1]["amount"] > first)
        for name, seen in self.views.items():
            self.wait_until(f"{name} sees a bid", lambda: seen and max(lot["price"] for lot in seen[-1][1]) > first)


def all_pages(client, query, *args):
    page = client.query(query, *args, "")
    while True:
        yield from page["bids"]
        if not page["next"]:
            return
        page = client.query(query, *args, page["next"])


def check_bids(auction, clients):
    acknowledged = sorted(itertools.chain(*auction.acknowledged.values()), key=lambda pair: pair[0])
    assert [number for number, _ in acknowledged] == list(range(1, len(acknowledged) + 1)), "a bid is lost or double"
    newest_first = [bid for _, bid in reversed(acknowledged)]
    for lot in LOTS:
        stored = list(all_pages(clients["viewer"], "history", lot))
        assert stored == [bid for bid in newest_first if bid["lot"] == lot], f"the history of lot {lot} differs"
    for name in auction.acknowledged:
        assert list(all_pages(clients[name], "my_bids")) == [bid for bid in newest_first if bid["bidder"] == name], name


def check_views(auction):
    winners = {(lot, 0): None for lot in LOTS}
    winners |= {(bid["lot"], bid["amount"]): name for name, bids in auction.acknowledged.items() for _, bid in bids}
    for name, seen in auction.views.items():
        for (index, board), (next_index, next_board) in itertools.pairwise(seen):
            prices = {lot["id"]: lot["price"] for lot in board}
            is_later = all(lot["price"] >= prices[lot["id"]] for lot in next_board)
            assert index <= next_index and is_later, f"{name} went from {index} {board} to {next_index} {next_board}"
        for _, board in seen:
            assert all(winners[lot["id"], lot["price"]] == lot["winner"] for lot in board), f"{name} saw {board}"


def run(cluster, threads, stopped):
    for address in cluster.addresses:
        cluster.start(address)
    cluster.run("status", "--wait")
    cluster.run("migrate")
    rights = {"olga": ["--command", "open_lot", "--command", "close_lot"], "viewer": ["--query", "*"]}
    rights |= dict.fromkeys(["alice", "bob", "carol"], ["--command", "bid", "--query", "my_bids"])
    tokens = {name: cluster.run("token", "create", name, *words) for name, words in rights.items()}
    clients = {name: cluster.client(token) for name, token in tokens.items()}
    for lot in LOTS:
        assert clients["olga"].call("open_lot", {"title": f"lot {lot}", "price": 0}) == lot

    auction = Auction(cluster, threads, stopped)
    auction.add_viewer("a steady stream", view_by_events(cluster, tokens["viewer"], stopped, None))
    auction.add_viewer("a wandering stream", view_by_events(cluster, tokens["viewer"], stopped, 1))
    auction.add_viewer("Python", view_by_python(cluster, tokens["viewer"], stopped))
    auction.add_viewer("C++", view_by_program(cluster, tokens["viewer"]))
    auction.add_bidder("alice", lambda offer: bid_by_python(clients["alice"], offer))
    auction.add_bidder("bob", lambda offer: bid_by_python(clients["bob"], offer))
    auction.add_bidder("carol", lambda offer: bid_by_http(cluster, tokens["carol"], stopped, offer))

    for address in cluster.addresses + cluster.addresses[:1]:  # so each viewer loses its member
        auction.wait_until(f"{address} leads", lambda: cluster.leads(address))
        auction.wait_for_progress()
        cluster.kill(address)
        auction.wait_for_progress()
        cluster.start(address)
        cluster.run("status", "--wait")
    auction.is_over.set()
    auction.wait_until("the bidders end", lambda: all(task.done() for task in auction.bidders))
    for task in auction.bidders:
        task.result()

    try:
        clients["alice"].call("close_lot", 1)
        raise AssertionError("a bidder has closed a lot")
    except Denied as error:
        assert error.status == 403 and "close_lot" in str(error), error
    assert not clients["olga"].call("close_lot", 2)["is_open"]
    fresh = clients["viewer"].query("board")
    assert [lot["id"] for lot in fresh] == [1, 3, 4], fresh
    for name, seen in auction.views.items():
        auction.wait_until(f"{name} ends with the result of a fresh query", lambda: seen[-1][1] == fresh)
    check_bids(auction, clients)

    assert not any(task.done() for task in auction.viewers), "a viewer has ended too early"
    cluster.run("token", "revoke", "viewer")
    auction.wait_until("revoking ends all viewers", lambda: all(task.done() for task in auction.viewers))
    for task in auction.viewers:
        task.result()
    check_views(auction)
    print("bids:", {name: len(bids) for name, bids in auction.acknowledged.items()})
    print("results:", {name: len(seen) for name, seen in auction.views.items()})


def main(program):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that a timeout also ends the members
    with tempfile.TemporaryDirectory() as directory:
        cluster, stopped = Cluster(program, Path(directory)), threading.Event()
        with ThreadPoolExecutor(max_workers=8) as threads:
            try:
                run(cluster, threads, stopped)
            except BaseException:
                for log in Path(directory).glob("*.log"):
                    print(f"---- {log.name}", *log.read_text().splitlines()[-20:], sep="\n")
                raise
            finally:
                stopped.set()
                cluster.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
