#!/usr/bin/env python3
"""A request for which a member has too little memory fails, and the member goes on.

usage: scarce_memory.py FLOTILLA
"""
import contextlib
import http.client
import os
import pathlib
import re
import resource
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).parent.parent / 'redis'))
from member import Cluster

MIB = 1 << 20
NUMBERS = b'0,' * 2_000_000 + b'0'
# The command does not exist and the steps are wrong, so nothing reaches the log.
REQUESTS = [('/commands/none', b'[[' + NUMBERS + b']]'), ('/commands/none', b'[' + NUMBERS + b']'),
            ('/commands/none', b'[' + b'[[]],' * 500_000 + b'0]'), ('/batch', b'[{"op":[' + NUMBERS + b']}]'),
            ('/batch', b'[{"op":[' + NUMBERS + b'],"op":1}]'), ('/members', b'{"id":[' + NUMBERS + b']}')]


def ask(member, method, path, body=None):
    """Returns the status of the answer."""
    connection = http.client.HTTPConnection('127.0.0.1', member.port, timeout=25)  # the member gives up after 30 s
    try:
        connection.request(method, path, body)
        return connection.getresponse().status
    finally:
        connection.close()


@contextlib.contextmanager
def member_with_room(room):
    """Each case gets a new member, because an allocator keeps memory of earlier requests."""
    with tempfile.TemporaryDirectory() as directory, Cluster(sys.argv[1], directory, arguments=['--http']) as cluster:
        member, = cluster.members
        for _ in range(8):  # all threads have started after this
            assert ask(member, 'PUT', '/tables/t/k', b'v') == 204
        status = pathlib.Path(f'/proc/{member.process.pid}/status').read_text()
        used = int(re.search(r'VmData:\s*(\d+)', status)[1]) * 1024
        resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (used + room, resource.RLIM_INFINITY))
        yield member
        resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (resource.RLIM_INFINITY,) * 2)
        assert ask(member, 'PUT', '/tables/t/k', b'v') == 204, pathlib.Path(member.log).read_text()


def a_write_without_room_for_its_body_or_its_log_entry_fails():
    for room, status in (3, 503), (18, 504):
        with member_with_room(room * MIB) as member:
            assert ask(member, 'PUT', '/tables/t/k', bytes(7 * MIB)) == status, room


def json_without_room_for_its_values_fails():
    for path, body in REQUESTS:
        for room, statuses in (20, {504}), (60, {400, 404, 504}):
            with member_with_room(room * MIB) as member:
                assert ask(member, 'POST', path, body) in statuses, (room, body[:20])


def a_stream_without_room_for_what_arrives_ends_at_once():
    for spare in range(16 << 10, 256 << 10, 32 << 10):
        with member_with_room(7 * MIB + spare) as member, contextlib.suppress(ConnectionError):
            ask(member, 'POST', '/batch', bytes(7 * MIB))


def main():
    os.environ['MALLOC_MMAP_THRESHOLD_'] = str(MIB)  # large blocks go back to the system
    a_stream_without_room_for_what_arrives_ends_at_once()
    a_write_without_room_for_its_body_or_its_log_entry_fails()
    json_without_room_for_its_values_fails()


main()
