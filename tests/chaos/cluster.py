"""Members and clients, each in a process and a network of its own."""

import os
import random
import select
import shutil
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path

disk_bytes = 256 << 20
service_tag = b"\x80"
removed, rolled_back = "46", "48"  # flotilla::Errc


def run(*command, text=None):
    subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.DEVNULL)


class Network:
    """A bridge, and a network namespace for each of the hosts 1, 2, ... Nothing leads out of it."""

    def __init__(self, hosts):
        self.hosts = hosts
        run("ip", "link", "add", "name", "br0", "type", "bridge")
        run("ip", "link", "set", "br0", "up")
        for host in hosts:
            inside = ["nsenter", f"--net=/run/netns/host{host}"]
            run("ip", "netns", "add", f"host{host}")
            run("ip", "link", "add", f"veth{host}", "type", "veth", "peer", "name", "eth0", "netns", f"host{host}")
            run("ip", "link", "set", f"veth{host}", "master", "br0", "up")
            run(*inside, "ip", "address", "add", f"{self.address(host)}/24", "dev", "eth0")
            run(*inside, "ip", "link", "set", "lo", "up")
            run(*inside, "ip", "link", "set", "eth0", "up")
        self.heal()

    def address(self, host):
        return f"10.99.0.{host}"

    def cut(self, links, lost_percent=100):
        """Drops packets from a to b, for each (a, b) in `links`. Replaces what was cut before."""
        for host in self.hosts:
            lost = "" if lost_percent == 100 else f"numgen random mod 100 < {lost_percent}"
            rules = [f"ip saddr {self.address(a)} {lost} drop" for a, b in links if b == host]
            chain = "\n".join(["chain input {", "type filter hook input priority 0;", *rules, "}"])
            text = f"table inet chaos\ndelete table inet chaos\ntable inet chaos {{\n{chain}\n}}\n"
            run("nsenter", f"--net=/run/netns/host{host}", "nft", "-f", "-", text=text)

    def heal(self):
        self.cut([])


class Member:
    def __init__(self, cluster, host):
        self.cluster, self.host = cluster, host
        self.place = cluster.directory / f"disk{host}"
        self.place.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={disk_bytes}", "tmpfs", str(self.place))
        self.data, self.control, self.clock = self.place / "data", f"{self.place}/control", self.place / "clock"
        self.clock.write_bytes(bytes(8))
        self.port = cluster.ports[0]
        self.process = None
        self.has_joined = False
        self.edit = 0  # the build of its next start

    address = property(lambda self: f"{self.cluster.network.address(self.host)}:{self.port}")
    id = property(lambda self: self.status(20)["id"])
    is_running = property(lambda self: self.process is not None and self.process.poll() is None)

    def start(self, *arguments, speed=1):
        """Returns why the member did not open its directory, or nothing."""
        programs = self.cluster.programs
        command = ["nsenter", f"--net=/run/netns/host{self.host}", programs / f"member{self.edit}",
                   "--data", self.data, "--listen", self.address, "--control", self.control,
                   "--version", str(self.cluster.version), *arguments, *self.cluster.arguments,
                   *(["--proxy"] if self.host % 2 else [])]
        command += ["--write-buffer", str(self.cluster.buffers.choice([0, 0, 4 << 10, 16 << 10, 100_000, 1 << 20]))]
        command += ["--journal", self.cluster.directory / "archive"]
        for one in self.cluster.members:
            if not self.has_joined:
                command += ["--cluster", one.address]
            elif one is not self:
                command += ["--join", one.address]
        wrong_clock = {"LD_PRELOAD": programs / "libchaos_clock.so", "CHAOS_CLOCK": self.clock,
                       "CHAOS_SPEED": str(speed)}
        with open(self.cluster.directory / f"member{self.host}.log", "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, env=os.environ | wrong_clock,
                                            start_new_session=True)
        self.has_joined = True
        line = ""
        if select.select([self.process.stdout], [], [], 60)[0]:
            line = self.process.stdout.readline().decode().strip()
        if line == "ready":
            return None
        self.kill()
        return line or "it ended, or was not ready in time"

    def ask(self, request, timeout=10):
        """Returns the words of the answer after "ok", the run and the index; None if there is no such answer."""
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(timeout)
                connection.connect(self.control)
                connection.sendall(service_tag + request.encode() + b"\n")
                words = connection.makefile().readline().split()
        except OSError:
            return None
        return words[3:] if words and words[0] == "ok" else None

    def status(self, timeout=1):
        words = self.ask("status", timeout) if self.is_running else None
        return dict(word.split("=", 1) for word in words) if words else None

    def kill(self):
        if self.is_running:
            self.process.kill()
        if self.process:
            self.process.wait()
            self.process = None

    def stop(self):
        """An orderly end. Returns whether it succeeded."""
        self.process.terminate()
        try:
            ok = self.process.wait(30) == 0
        except subprocess.TimeoutExpired:
            ok = False
        self.kill()
        return ok

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def go_on(self):
        if self.is_running:
            self.process.send_signal(signal.SIGCONT)

    def wipe(self):
        shutil.rmtree(self.data)


class Clients:
    def __init__(self, cluster, host, threads):
        addresses = [f"{cluster.network.address(one.host)}:{port}" for one in cluster.members for port in cluster.ports]
        command = ["nsenter", f"--net=/run/netns/host{host}", cluster.programs / "clients", "--seed", str(cluster.seed),
                   "--threads", str(threads), "--problems", cluster.directory / "clients.log", *addresses]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        start_new_session=True)

    def report(self, request="report"):
        self.process.stdin.write(request + "\n")
        self.process.stdin.flush()
        words = self.process.stdout.readline().split()
        return {name: int(value) for name, value in (word.split("=") for word in words)}


class Cluster:
    """The members 1 to `count`, and what nemeses need."""

    ports = (7400, 7401)  # a member that replaces another one at the same host has the other port

    def __init__(self, build, directory, count, seed, arguments=()):
        self.programs, self.flotilla = build / "tests/chaos", build / "src/cli/flotilla"
        self.directory, self.seed, self.arguments = directory, seed, arguments
        self.random = random.Random(seed)
        self.buffers = random.Random(seed)  # apart, because the number of starts depends on timing
        self.version = 1
        self.has_run_edits = False
        self.expected_differences = 0  # the log lines about different data that edited builds have caused
        self.problems = []
        self.network = Network(range(1, count + 2))
        self.members = [Member(self, host) for host in range(1, count + 1)]
        self.each(lambda member: self.expect(member.start() is None, f"member {member.host} did not start"))
        self.recover("the start")

    def expect(self, condition, problem):
        if not condition:
            self.problems.append(problem)

    def count_lines(self, text):
        return sum(log.read_text(errors="replace").count(text) for log in self.directory.glob("member*.log"))

    def each(self, what, members=None):
        """Does it with all members at the same time."""
        threads = [threading.Thread(target=what, args=(one,)) for one in members or self.members]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def sleep(self, least, most):
        time.sleep(self.random.uniform(least, most))

    def leader(self):
        """The member that leads in the newest term; another one if there is no leader."""
        end = time.monotonic() + 10
        while time.monotonic() < end:
            found = [(int(status["term"]), member.host) for member in self.members
                     if (status := member.status()) and status["role"] == "leader"]
            if found:
                return self.members[max(found)[1] - 1]
            time.sleep(0.05)
        return self.random.choice(self.members)

    def followers(self):
        leader = self.leader()
        return [one for one in self.members if one is not leader]

    def follower(self):
        return self.random.choice(self.followers())

    def others(self, member):
        return [one for one in self.members if one is not member]

    def recover(self, cause):
        """Ends all faults. Then all members must become voters that follow one leader."""
        self.network.heal()
        for member in self.members:
            member.go_on()
            crashed = member.process is not None and not member.is_running
            self.expect(not crashed, f"member {member.host} ended by itself after {cause}: see member{member.host}.log")
        for member in self.members:
            if not member.is_running:
                why = member.start()
                self.expect(why is None, f"member {member.host} does not start after {cause}: {why}")
        end = time.monotonic() + 60
        while time.monotonic() < end:
            states = [member.status() for member in self.members]
            if all(states) and all(self.is_well(state, states) for state in states):
                return
            time.sleep(0.05)
        self.problems.append(f"the members did not recover within 60 s after {cause}: {states}")

    def is_well(self, state, states):
        listed = sorted(state["members"].split(","))
        expected = sorted(f"{one['id']}@{member.address}@1" for one, member in zip(states, self.members))
        return (state["leader"] != "0" and state["leader"] == states[0]["leader"] and state["fault"] == "0" and
                state["diverged"] == "0" and listed == expected)

    def check_contents(self):
        """All members must have the same data, also after their end."""
        end = time.monotonic() + 30
        found = {}
        while time.monotonic() < end:
            found = {member.host: member.ask("contents", 30) for member in self.members}
            if None not in found.values() and len({tuple(hash) for hash in found.values()}) == 1:
                break
            time.sleep(0.2)
        else:
            self.problems.append(f"the members have different contents: {found}")
        self.each(lambda member: self.expect(member.stop(), f"member {member.host} did not close"))
        for member in self.members:
            self.examine("doctor", member.data)
        self.examine("verify", self.directory / "archive")

    def examine(self, verb, path):
        done = subprocess.run([self.flotilla, verb, path], capture_output=True, text=True)
        self.expect(done.returncode == 0, f"flotilla {verb} {path}: {done.stdout}{done.stderr}")
