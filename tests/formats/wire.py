"""Records what travels on the port, and plays it again. src/net/PROTOCOL.md explains the bytes."""
import contextlib
import dataclasses
import errno
import itertools
import json
import socket
import struct
import threading

from program import wait_until

CONSENSUS, FORWARDING, SNAPSHOTS, ADMINISTRATION, CLIENTS = range(5)
HELLO = 0  # no frame has this type

# Recorded messages contain these addresses, so they cannot be chosen freely. Only a Listener uses them, and it waits while
# another run has them. The members themselves listen on free ports.
LEADER = '127.70.77.1:27481'
FOLLOWER = '127.70.77.2:27481'


@dataclasses.dataclass
class Message:
    """A hello or a frame."""
    connection: int
    dialed: str  # the address that has accepted the connection
    tag: int
    answers: bool  # the accepting side has sent it
    raw: bytes

    @property
    def type(self):
        return HELLO if self.raw.startswith(b'FLTL') else self.raw[8]

    @property
    def body(self):
        return self.raw[16 if self.type == HELLO else 9:]

    @property
    def kind(self):
        return self.tag, self.type


def save(messages, file):
    file.write_text(''.join(json.dumps({**vars(one), 'raw': one.raw.hex()}) + '\n' for one in messages))


def load(file):
    return [Message(**{**one, 'raw': bytes.fromhex(one['raw'])}) for one in map(json.loads, file.read_text().splitlines())]


def number(raw, offset, size):
    return int.from_bytes(raw[offset:offset + size], 'little')


def frame(frame_type, body=b''):
    crc = 0xffffffff
    for byte in bytes([frame_type]) + body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return struct.pack('<IIB', len(body), crc ^ 0xffffffff, frame_type) + body


def receive(connection):
    """Yields the bytes of each message, until the connection ends."""
    with connection.makefile('rb') as file:
        while len(raw := file.read(9)) == 9:
            is_hello = raw.startswith(b'FLTL')
            raw += file.read(7 if is_hello else 0)
            length = number(raw, 8 if is_hello else 0, 4)
            if len(body := file.read(length)) == length:
                yield raw + body


def host_and_port(address):
    host, port = address.split(':')
    return host, int(port)


def dial(address, tag):
    connection = socket.create_connection(host_and_port(address))
    connection.sendall(bytes([tag]))
    return connection


def hang_up(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
    connection.close()


def beside(work, *arguments):
    """Works in another thread, until the work is done or its connection breaks."""
    def run():
        with contextlib.suppress(OSError):
            work(*arguments)
    threading.Thread(target=run, daemon=True).start()


class Listener(contextlib.AbstractContextManager):
    """Calls serve(connection, tag) in a thread for each connection."""

    def __init__(self, address, serve):
        self.socket = wait_until(f'{address} is free', lambda: self.listen(address))
        self.serve = serve
        beside(self.accept)

    def __exit__(self, *_):
        hang_up(self.socket)

    @staticmethod
    def listen(address):
        try:
            return socket.create_server(host_and_port(address))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return None

    def accept(self):
        while True:
            beside(self.begin, self.socket.accept()[0])

    def begin(self, connection):
        with connection:
            if tag := connection.recv(1):
                self.serve(connection, tag[0])


class Recorder:
    """Stands between members, and keeps their messages in the order in which it passes them on."""

    def __init__(self):
        self.messages = []
        self.numbers = itertools.count(1)
        self.forwarding = threading.Event()  # forwarded calls wait until this is set

    def before(self, member, address):
        def serve(outer, tag):
            inner = dial(member.address, tag)
            connection = next(self.numbers)
            beside(self.relay, inner, outer, (connection, address, tag, True))
            self.relay(outer, inner, (connection, address, tag, False))
        return Listener(address, serve)

    def relay(self, source, target, origin):
        try:
            for raw in receive(source):
                message = Message(*origin, raw)
                if message.tag == FORWARDING and message.type != HELLO:
                    self.forwarding.wait()
                self.messages.append(message)
                target.sendall(raw)
        finally:
            hang_up(target)


class Player(contextlib.AbstractContextManager):
    """Sends recorded messages to a member, and collects what the member says."""

    def __init__(self, recorded):
        self.recorded = recorded
        self.connections = {}
        self.heard = []
        self.requests = []  # the Raft messages that were sent

    def __exit__(self, *_):
        for connection in self.connections.values():
            hang_up(connection)

    def send(self, member, message):
        if message.connection not in self.connections:
            self.connections[message.connection] = dial(member.address, message.tag)
            beside(self.collect, message)
        self.connections[message.connection].sendall(message.raw)
        if message.tag == CONSENSUS and HELLO < message.type < 64:
            self.requests.append(message)

    def collect(self, first):
        for raw in receive(self.connections[first.connection]):
            self.heard.append(dataclasses.replace(first, answers=True, raw=raw))

    def answer_as_leader(self, connection, tag):
        """Serves a connection that the member has dialed. In administration, an answer has the type after its request."""
        for raw in receive(connection):
            self.heard.append(request := Message(0, LEADER, tag, False, raw))
            kind = (tag, HELLO if request.type == HELLO else request.type + 1)
            answers = (one.raw for one in self.recorded if one.dialed == LEADER and one.answers and one.kind == kind)
            connection.sendall(next(answers, b''))

    def expect(self, wanted, agrees):
        """Waits for a message for which agrees(recorded body, its body) holds."""
        def bodies():
            connection = wanted.connection if wanted.answers else 0
            return [one.body for one in self.heard if one.kind == wanted.kind and one.connection == connection]

        def has_come():
            if any(agrees(wanted.body, body) for body in bodies()):
                return True
            # A member drops its replies until it has dialed the leader. So the player repeats its request, as a leader does.
            if self.requests and wanted.tag == CONSENSUS:
                request = next((one for one in reversed(self.requests) if one.type + 1 == wanted.type), self.requests[-1])
                self.connections[request.connection].sendall(request.raw)
            return False
        try:
            wait_until('it comes', has_come)
        except AssertionError:
            raise AssertionError(f'tag {wanted.tag}, type {wanted.type}: the recording has {wanted.body[:200].hex()}, '
                                 f'but the member has sent {[body[:200].hex() for body in bodies()[-5:]]}') from None
