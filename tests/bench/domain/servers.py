"""Servers that the worker on_remote calls from another process."""
import contextlib
import json
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from contenders import Worker, free_ports


class Servers:
    """The processes of one cluster. Their output goes into the file `errors`."""

    def __init__(self, commands: list[list[str]], directory: Path) -> None:
        self.directory = directory
        with (directory / 'errors').open('a') as errors:
            self.processes = [subprocess.Popen(one, cwd=directory, stdout=errors, stderr=errors) for one in commands]

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def wait_for(self, ask: Callable[[], Any]) -> Any:
        """Returns the first answer that is true."""
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            with contextlib.suppress(OSError, subprocess.CalledProcessError):
                if answer := ask():
                    return answer
            time.sleep(0.01)
        raise SystemExit('a server does not answer:\n' + (self.directory / 'errors').read_text())

    def settings(self) -> dict[str, object]:
        """Waits until the cluster works, and returns what on_remote must know of it."""
        raise NotImplementedError

    def settle(self) -> None:
        """Waits for pending work that on_remote does not know."""


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True, stderr=subprocess.DEVNULL)


class Flotilla(Servers):
    def __init__(self, directory: Path, program: Path, members: int, protocol: str, buffer: int | None) -> None:
        self.program, self.protocol = program, protocol
        self.addresses = [f'127.0.0.1:{port}' for port in free_ports(members)]
        flags = ['--cluster', ','.join(self.addresses)] if members > 1 else []
        flags += ['--redis'] if protocol == 'redis' else []
        flags += [] if buffer is None else ['--write-buffer', str(buffer)]
        super().__init__([[str(program), 'serve', str(number), '--listen', address, *flags]
                          for number, address in enumerate(self.addresses)], directory)

    def settings(self) -> dict[str, object]:
        status = (self.program, 'status', '-c', self.addresses[0])
        self.wait_for(lambda: output(*status, '--wait', '--timeout', '10s'))
        leader = json.loads(output(*status, '--json'))['leader']['address']
        return {'protocol': self.protocol, 'port': leader.partition(':')[2], 'members': ','.join(self.addresses)}


class Etcd(Servers):
    """It has no request for a flush. What it leaves pending is not counted, and is at most the puts of 100 ms."""

    def __init__(self, directory: Path, members: int) -> None:
        ports = free_ports(2 * members)
        self.ports = ports[:members]
        urls = [(f'http://127.0.0.1:{port}', f'http://127.0.0.1:{peer}') for port, peer in zip(ports, ports[members:])]
        cluster = ','.join(f'{number}={peer}' for number, (_, peer) in enumerate(urls))
        super().__init__([['etcd', '--name', str(number), '--initial-cluster', cluster,
                           '--listen-client-urls', client, '--advertise-client-urls', client,
                           '--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer]
                          for number, (client, peer) in enumerate(urls)], directory)

    def leaders(self) -> Iterator[int]:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for port in self.ports:
            with opener.open(f'http://127.0.0.1:{port}/v3/maintenance/status', b'{}', 60) as answer:
                status = json.load(answer)
            if status.get('leader') == status['header']['member_id']:
                yield port

    def settings(self) -> dict[str, object]:
        return {'protocol': 'etcd', 'port': self.wait_for(lambda: list(self.leaders()))[0]}


class Redis(Servers):
    """It syncs its log before each answer."""

    def __init__(self, directory: Path) -> None:
        self.port, = free_ports(1)
        super().__init__([['redis-server', '--bind', '127.0.0.1', '--port', str(self.port), '--save', '',
                           '--appendonly', 'yes', '--appendfsync', 'always']], directory)

    def settings(self) -> dict[str, object]:
        self.settle()
        return {'protocol': 'redis', 'port': self.port}

    def settle(self) -> None:
        self.wait_for(lambda: 'aof_rewrite_in_progress:0' in
                      output('redis-cli', '-h', '127.0.0.1', '-p', self.port, 'INFO', 'persistence'))


class RemoteWorker(Worker):
    """A client with its servers, whose processor time and memory count together."""

    def __init__(self, command: list[str], servers: Servers) -> None:
        self.servers = servers
        super().__init__(command, servers.directory, stays_cached=True)

    def processes(self) -> list[int]:
        return [self.process.pid, *(one.pid for one in self.servers.processes)]

    def settle(self) -> None:
        super().settle()
        self.servers.settle()
