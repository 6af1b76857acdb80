"""The processes that rows.py compares, and what they use of the machine."""
import contextlib
import ctypes
import dataclasses
import math
import mmap
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path


@dataclasses.dataclass(frozen=True)
class Work:
    name: str
    in_flight: int = 1
    seconds: float = 1
    warm_up: float = 0.3


@dataclasses.dataclass(frozen=True)
class Figures:
    rate: float
    processor_us: float
    disk_bytes: float


def free_ports(count: int) -> list[int]:
    servers = [socket.create_server(('127.0.0.1', 0)) for _ in range(count)]
    ports = [server.getsockname()[1] for server in servers]
    for server in servers:
        server.close()
    return ports


def written_bytes(directory: Path) -> float:
    """What the device has received. The counter of a process would count whole folios of the page cache."""
    device = directory.stat().st_dev
    counters = Path(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat')
    return 512 * int(counters.read_text().split()[6]) if counters.exists() else math.nan


@contextlib.contextmanager
def memory_limit(name: str, limit: int) -> Iterator[list[str]]:
    """Yields words that run a command in a control group below ours, whose limit includes the page cache."""
    groups = dict(line.split(':', 2)[1:] for line in Path('/proc/self/cgroup').read_text().splitlines())
    controller, setting = ('memory', 'memory.limit_in_bytes') if 'memory' in groups else ('', 'memory.max')
    group = Path(f'/sys/fs/cgroup/{controller}{groups[controller]}') / name
    group.mkdir()
    try:
        (group / setting).write_text(str(limit))
        yield ['sh', '-c', 'echo $$ >"$0" && exec "$@"', str(group / 'cgroup.procs')]
    finally:
        group.rmdir()


def lock_in_memory(directory: Path) -> list[mmap.mmap]:
    """Keeps the data files in the page cache while the result lives, if that is allowed.

    Some virtual machines evict pages that were idle for seconds, as they are during the turns of other contenders.
    """
    maps = []
    for path in (*directory.glob('*/state/data.mdb'), *directory.glob('*.sst')):
        with contextlib.suppress(OSError, ValueError), path.open('r+b') as file:
            maps.append(mmap.mmap(file.fileno(), 0))
            maps[-1].madvise(mmap.MADV_RANDOM)
            ctypes.CDLL(None).mlock(ctypes.byref(ctypes.c_char.from_buffer(maps[-1])), ctypes.c_size_t(len(maps[-1])))
    return maps


class Worker:
    """A process that follows worker.hpp."""

    def __init__(self, command: list[str], directory: Path, stays_cached: bool = False) -> None:
        self.command, self.directory, self.stays_cached = command, directory, stays_cached
        self.start()

    def start(self) -> None:
        with (self.directory / 'errors').open('a') as errors:
            self.process = subprocess.Popen(self.command, cwd=self.directory, text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)

    def failure(self) -> SystemExit:
        return SystemExit(f'{self.command} does not answer:\n' + (self.directory / 'errors').read_text())

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def run(self, work: Work) -> tuple[float, float]:
        """Returns the rate and the count."""
        assert self.process.stdin and self.process.stdout
        print(work.name, work.in_flight, work.warm_up, work.seconds, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().split()
        if not answer:
            raise self.failure()
        return float(answer[0]), float(answer[1])

    def settle(self) -> None:
        self.run(Work('settle', 1, 0, 0))
        self.locked = lock_in_memory(self.directory) if self.stays_cached else []

    def processor_seconds(self) -> float:
        fields = Path(f'/proc/{self.process.pid}/stat').read_text().rpartition(')')[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')

    def measure(self, work: Work) -> Figures:
        """Processor time and disk bytes include what the work leaves pending."""
        processor, disk = self.processor_seconds(), written_bytes(self.directory)
        rate, count = self.run(work)
        self.settle()
        return Figures(rate, 1e6 * (self.processor_seconds() - processor) / count,
                       (written_bytes(self.directory) - disk) / count)

    def restart_seconds(self) -> float:
        """Kills the process, and returns the time until a new one has run a command."""
        self.close()
        begin = time.monotonic()
        self.start()
        self.run(Work('nothing', 1, 0, 0))
        return time.monotonic() - begin


class RedisServer(Worker):
    """A server that redis-benchmark calls, with 100,000 keys."""
    PAIR = ['key:__rand_int__', 'x' * 100]
    REQUESTS = {'ten_puts': ['MSET', *PAIR * 10], 'pipelined': ['-P', '16', 'SET', *PAIR]}

    def __init__(self, command: list[str], directory: Path, port: int) -> None:
        super().__init__(command, directory)
        self.address = ['-h', '127.0.0.1', '-p', str(port)]
        self.rate = 100_000.0

    def settle(self) -> None:
        for _ in range(200):
            if subprocess.run(['redis-cli', *self.address, 'SET', 'a', 'b'], capture_output=True).stdout == b'OK\n':
                return
            time.sleep(0.05)
        raise self.failure()

    def run(self, work: Work) -> tuple[float, float]:
        count = int(self.rate * (work.warm_up + work.seconds))
        command = ['redis-benchmark', *self.address, '-c', str(work.in_flight), '-r', '100000', '-n', str(count),
                   '--csv', *self.REQUESTS[work.name]]
        self.rate = float(subprocess.check_output(command, text=True, timeout=300).splitlines()[-1].split('","')[1])
        return self.rate, count
