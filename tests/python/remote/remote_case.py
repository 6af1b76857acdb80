"""What the tests of the remote clients share. Their arguments: the programs `auction` and `declared_tables`."""
import asyncio
import contextlib
import importlib
import inspect
import pathlib
import select
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

from flotilla import aio, remote

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'formats'))
program = importlib.import_module('program')
PATIENCE, wait_until = program.PATIENCE, program.wait_until

LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()


def auction():
    return program.Program(sys.argv[1])


def shop():
    return program.Program(sys.argv[2], {'VERSION': 'indexes'})


class Member(program.Member):
    """It does not serve Redis, whose commands the auction lacks."""

    def start(self, which):
        self.program = which
        words = ['serve', self.directory, '--listen', self.address, '--http', *self.options]
        with open(self.log, 'a') as log:
            self.log_begin = log.tell()
            self.process = subprocess.Popen([which.path, *words], env=which.environment, stdout=log, stderr=log)


class OnLoop:
    """Lets the threads of a test use a client or a stream of flotilla.aio as they use those of flotilla.remote."""

    def __init__(self, target):
        self.target = target

    def __getattr__(self, name):
        async def call(*args, **options):
            result = getattr(self.target, name)(*args, **options)
            if isinstance(result, aio.Stream):
                return OnLoop(result)
            return await result if inspect.isawaitable(result) else result
        return lambda *args, **options: asyncio.run_coroutine_threadsafe(call(*args, **options), LOOP).result()

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return self.__getattr__('__anext__')()
        except StopAsyncIteration:
            raise StopIteration from None


def aio_client(*args, **options):
    return OnLoop(aio.Client(*args, **options))


class Relay(socketserver.ThreadingTCPServer):
    """Stands before a member. `change(request, piece)` returns what to pass on of an answer, and whether to go on."""

    daemon_threads = True
    request_queue_size = 1024  # the kernel ignores connections beyond it, and a client may open hundreds at once

    def __init__(self, member, change):
        super().__init__(('127.0.0.1', 0), None)
        self.member, self.change = member, change
        self.address = f'127.0.0.1:{self.server_address[1]}'
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', self.member.port)) as member:
            request, goes_on = b'', True
            while goes_on:
                source = select.select([client, member], [], [])[0][0]
                if not (piece := source.recv(1 << 16)):
                    return
                if source is client:
                    member.sendall(request := piece)
                else:
                    piece, goes_on = self.change(request, piece)
                    client.sendall(piece)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class RemoteCase(unittest.TestCase):
    kind = remote.Client

    def setUp(self):
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, which, name='data', *options):
        return self.enterContext(Member(which, self.files / name, *options))

    def serve(self, which, *options):
        member = self.start(which, 'data', *options)
        member.wait()
        member.run('migrate')
        return member

    def client(self, *members, kind=None, timeout=PATIENCE, **options):
        addresses = [getattr(member, 'address', member) for member in members]
        client = (kind or type(self).kind)(addresses, timeout=timeout, **options)
        self.addCleanup(client.close)
        return client

    def relay(self, member, change):
        return self.enterContext(Relay(member, change))

    def raised(self, kind, function, *args, **options):
        with self.assertRaises(kind) as caught:
            function(*args, **options)
        self.assertIs(type(caught.exception), kind)
        return caught.exception


def main():
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
