#!/usr/bin/env python3
"""Measures jobs, leases and watches. usage: background.py BACKGROUND [jobs] [leases] [watch]"""
import contextlib
import os
import select
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

program = sys.argv[1]
LEASES, SECONDS, KILLS = 100_000, 20, 100
DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8


def free_addresses(count):
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(('127.0.0.1', 0))) for _ in range(count)]
        return [f'127.0.0.1:{one.getsockname()[1]}' for one in listeners]


def start(stack, *words, **options):
    silent = {'stdout': subprocess.DEVNULL, 'stderr': subprocess.DEVNULL}
    process = stack.enter_context(subprocess.Popen(words, **options or silent))
    stack.callback(process.kill)
    return process


def processor_seconds(processes):
    fields = [Path(f'/proc/{one.pid}/stat').read_text().rpartition(')')[2].split() for one in processes]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf('SC_CLK_TCK')


def load_of(processes, wait):
    """Returns how many processors they use during wait(SECONDS), after some time to settle."""
    wait(SECONDS / 2)
    before = processor_seconds(processes)
    wait(SECONDS)
    return (processor_seconds(processes) - before) / SECONDS


class Members:
    def __init__(self, stack, count):
        self.stack, self.directory = stack, stack.enter_context(tempfile.TemporaryDirectory())
        self.addresses = free_addresses(count)
        self.all = ','.join(self.addresses)
        self.processes = [self.start(at) for at in range(count)]
        self.wait()

    def start(self, at):
        return start(self.stack, program, 'serve', f'{self.directory}/{at}', '--listen', self.addresses[at],
                     '--cluster', self.all)

    def wait(self):
        subprocess.run([program, 'status', '--wait', '--timeout', '60s', '-c', self.all], check=True,
                       stdout=subprocess.DEVNULL)

    def client(self, verb, number):
        process = start(self.stack, program, verb, self.all, str(number), stdin=subprocess.PIPE,
                        stdout=subprocess.PIPE, text=True)
        if process.stdout.readline() != 'ready\n':
            sys.exit(f'`{verb}` has failed')
        return process


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


class EtcdHolder:
    """Speaks just enough gRPC. It renews on one stream, as etcd's own client does, with many renewals in a frame."""

    def __init__(self, address):
        host, port = address.split(':')
        self.socket = socket.create_connection((host, int(port)))
        self.input, self.last_stream, self.granted, self.answered = b'', 1, 0, 0
        self.windows = {0: 65535, 1: 65535}
        self.unsent, self.renewed, self.begun = b'', 0, time.monotonic()
        self.socket.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' +
                            self.frame(SETTINGS, 0, 0, struct.pack('>HI', 4, 2**31 - 1)) +
                            self.headers(1, 'LeaseKeepAlive'))

    @staticmethod
    def frame(kind, flags, stream, body):
        return len(body).to_bytes(3) + struct.pack('>BBI', kind, flags, stream) + body

    def headers(self, stream, method):
        fields = {':method': 'POST', ':scheme': 'http', ':path': f'/etcdserverpb.Lease/{method}', ':authority': 'etcd',
                  'content-type': 'application/grpc', 'te': 'trailers'}
        return self.frame(HEADERS, 4, stream, b''.join(
            bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
            for name, value in fields.items()))

    @staticmethod
    def message(body):
        return b'\0' + len(body).to_bytes(4) + body

    def turn(self):
        output = b''
        # At full speed, the grants would hold up the renewals until leases expire.
        allowed = min(LEASES, self.answered + 200, 3000 * (time.monotonic() - self.begun))
        while self.granted < allowed and self.windows[0] > 100:
            self.granted += 1
            self.last_stream += 2
            grant = self.message(b'\x08\x0a\x10' + varint(self.granted))
            output += self.headers(self.last_stream, 'LeaseGrant') + self.frame(DATA, 1, self.last_stream, grant)
            self.windows[0] -= len(grant)
        due = int((time.monotonic() - self.begun) * LEASES * 3 / 10)
        numbers = (at % LEASES + 1 for at in range(self.renewed, due))
        self.unsent += b''.join(self.message(b'\x08' + varint(one)) for one in numbers
                                if one < self.answered - 200 or self.answered == LEASES)
        self.renewed = due
        while size := min(len(self.unsent), 16384, *self.windows.values()):
            output += self.frame(DATA, 0, 1, self.unsent[:size])
            self.unsent = self.unsent[size:]
            self.windows = {stream: left - size for stream, left in self.windows.items()}
        self.socket.sendall(output)
        time.sleep(0.1 if self.answered == LEASES else 0.005)
        while select.select([self.socket], [], [], 0)[0]:
            self.receive()

    def receive(self):
        if not (piece := self.socket.recv(1 << 20)):
            sys.exit('etcd has closed the connection')
        self.input += piece
        at, output = 0, self.frame(WINDOW_UPDATE, 0, 0, len(piece).to_bytes(4))
        while at + 9 <= len(self.input) and (end := at + 9 + int.from_bytes(self.input[at:at + 3])) <= len(self.input):
            kind, flags, stream = struct.unpack('>BBI', self.input[at + 3:at + 9])
            body, at = self.input[at + 9:end], end
            if kind in (SETTINGS, PING) and not flags:
                output += self.frame(kind, 1, 0, body if kind == PING else b'')
            if kind == WINDOW_UPDATE and stream in self.windows:
                self.windows[stream] += int.from_bytes(body)
            self.answered += kind == HEADERS and flags & 1
        self.input = self.input[at:]
        self.socket.sendall(output)

    def run_for(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.turn()


def etcd_load(count):
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        addresses = free_addresses(2 * count)
        clients, peers = addresses[:count], [f'http://{one}' for one in addresses[count:]]
        cluster = ','.join(f'{name}={url}' for name, url in enumerate(peers))
        members = [start(stack, 'etcd', '--name', str(at), '--data-dir', f'{directory}/{at}', '--initial-cluster',
                         cluster, '--listen-client-urls', f'http://{clients[at]}', '--advertise-client-urls',
                         f'http://{clients[at]}', '--listen-peer-urls', peers[at], '--initial-advertise-peer-urls',
                         peers[at]) for at in range(count)]

        def ask(*words):
            command = ['etcdctl', '--endpoints', ','.join(clients), *words]
            return subprocess.run(command, capture_output=True, text=True).stdout.splitlines()

        while not (leaders := [line for line in ask('endpoint', 'status') if line.split(', ')[4] == 'true']):
            time.sleep(0.5)
        holder = EtcdHolder(leaders[0].split(',')[0])
        while holder.answered < LEASES:
            holder.turn()
        load = load_of(members, holder.run_for)
        if (outcome := ask('lease', 'list')[0]) != f'found {LEASES} leases':
            sys.exit(f'etcd has lost leases: {outcome}')
        return load, outcome


def leases():
    for count in 1, 3:
        with contextlib.ExitStack() as stack:
            members = Members(stack, count)
            holder = members.client('hold', LEASES)
            own = load_of(members.processes, time.sleep)
            outcome = holder.communicate('')[0].strip()
        peer, peers_outcome = etcd_load(count)
        print(f'{count} members keep {LEASES} leases alive with {own:.3f} processors ({outcome}), '
              f"which is {own / peer:.2f} of etcd's {peer:.3f} ({peers_outcome})", flush=True)


def watch():
    with contextlib.ExitStack() as stack:
        members = Members(stack, 3)
        watcher = members.client('watch', 1000)
        for kill in range(KILLS):
            members.processes[kill % 3].kill()
            members.processes[kill % 3].wait()
            time.sleep(0.3)
            members.processes[kill % 3] = members.start(kill % 3)
            members.wait()
        print(f"a watch through {KILLS} killed members: {watcher.communicate('')[0].strip()}", flush=True)


def jobs():
    subprocess.run([program, 'jobs', tempfile.gettempdir(), '1000000'], check=True)


for part in sys.argv[2:] or ['jobs', 'leases', 'watch']:
    {'jobs': jobs, 'leases': leases, 'watch': watch}[part]()
