"""Learns digests and data from running members, without their journals. src/net/PROTOCOL.md explains the bytes.

Not all members serve HTTP, and the Python package shows no digests, so this speaks the protocol of `Client`.
"""
import contextlib
import io
import struct

from archive_case import CLIENTS, PATIENCE, Position, dial, frame, receive, require

COMMAND, SUBSCRIBE, ANSWER, NEWS = 2, 11, 64, 65
PUT, REMOVE = 1, 2
RESET = 1
EVERYTHING = bytes(struct.calcsize('<3IBBQ3B2I'))  # a subscription without names, a position, flags, ranges or topics


def texts(*words):
    return b''.join(struct.pack('<I', len(word)) + word for word in (str(one).encode() for one in words))


class Fields(io.BytesIO):
    def numbers(self, layout):
        return struct.unpack('<' + layout, self.read(struct.calcsize('<' + layout)))

    def bytes(self):
        return self.read(*self.numbers('I'))


def request(member, kind, body):
    """Yields the type and the fields of each frame that comes back."""
    with dial(member.address, CLIENTS) as connection:
        connection.settimeout(PATIENCE)
        connection.sendall(frame(kind, struct.pack('<QI', 1, 1000 * PATIENCE) + body))
        for raw in receive(connection):
            fields = Fields(raw[9:])
            if raw.startswith(b'FLTL') or (raw[8] == ANSWER and fields.numbers('QI')[1] != 0):
                raise ConnectionError(f'{member.address} has refused: {raw}')
            yield raw[8], fields
    raise ConnectionError(f'{member.address} has closed the connection')


def command(member, name, *arguments):
    body = texts('') + bytes(8) + texts(name) + struct.pack('<I', len(arguments)) + texts(*arguments)
    with contextlib.closing(request(member, COMMAND, body)) as frames:
        return next(frames)[1].read()


def states(member):
    """Yields positions of the change feed, each with a dictionary from (table, key) to the value."""
    pairs = {}
    for kind, fields in request(member, SUBSCRIBE, EVERYTHING):
        if kind != NEWS:
            continue
        _, _, index, digest, form, count = fields.numbers('QQQQBI')
        if form == RESET:
            pairs.clear()
        for _ in range(count):
            operation = fields.numbers('QQB')[2]
            place, value = (fields.bytes(), fields.bytes()), fields.bytes()
            if operation == PUT:
                pairs[place] = value
            elif operation == REMOVE:
                pairs.pop(place, None)
        require(not fields.read(), 'the news have unknown fields')
        if index != 0:
            yield Position(index, digest), dict(pairs)


def state(member):
    with contextlib.closing(states(member)) as feed:
        return next(feed)
