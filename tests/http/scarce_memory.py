#!/usr/bin/env python3
"""A request for which a member has too little memory fails, and the member goes on.

usage: scarce_memory.py FLOTILLA
"""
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
    connection = http.client.HTTPConnection('127.0.0.1', member.port, timeout=60)
    try:
        connection.request(method, path, body)
        return connection.getresponse().status
    finally:
        connection.close()


def leave_room(member, room):
    resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (resource.RLIM_INFINITY,) * 2)
    for _ in range(8):  # after this, each thread has started, and has freed its last request
        assert ask(member, 'PUT', '/tables/t/k', b'v') == 204
    status = pathlib.Path(f'/proc/{member.process.pid}/status').read_text()
    used = int(re.search(r'VmData:\s*(\d+)', status)[1]) * 1024
    resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (used + room, resource.RLIM_INFINITY))


def main():
    os.environ['MALLOC_MMAP_THRESHOLD_'] = str(MIB)  # large blocks go back to the system
    with tempfile.TemporaryDirectory() as directory, Cluster(sys.argv[1], directory, arguments=['--http']) as cluster:
        member, = cluster.members
        for room, status in (3, 503), (18, 504):  # too little for the body, and for the log entry
            leave_room(member, room * MIB)
            assert ask(member, 'PUT', '/tables/t/k', bytes(7 * MIB)) == status
        seen = set()
        for room in 20, 60:
            for path, body in REQUESTS:
                leave_room(member, room * MIB)
                seen.add(ask(member, 'POST', path, body))
        assert 504 in seen and ask(member, 'GET', '/tables/t/k') == 200, seen


main()
