"""The processes that rows.py compares, and what they use of the machine."""
import contextlib
import ctypes
import dataclasses
import math
import mmap
import os
import select
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path


@dataclasses.dataclass(frozen=True)
class Work:
    name: str
    count: int = 0
    in_flight: int = 1

    def only_reads(self) -> bool:
        return self.name in ('get', 'scan', 'long_scan', 'scan_beside_puts')


@dataclasses.dataclass(frozen=True)
class Figures:
    rate: float
    seconds: float
    processor_us: float
    disk_bytes: float
    anonymous_kib: int
    resident_kib: int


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


def sync_and_evict(directory: Path) -> None:
    """Takes the files out of the page cache, as a reboot does."""
    for path in filter(Path.is_file, directory.rglob('*')):
        with path.open('rb') as file:
            os.fdatasync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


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
        self.turns = 0
        self.peak_kib = {'RssAnon': 0, 'VmRSS': 0}
        self.start()

    def start(self, prefix: Sequence[str] = ()) -> None:
        with (self.directory / 'errors').open('a') as errors:
            self.process = subprocess.Popen([*prefix, *self.command], cwd=self.directory, text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)

    def failure(self) -> SystemExit:
        return SystemExit(f'{self.command} has failed:\n' + (self.directory / 'errors').read_text())

    def stop(self) -> None:
        if self.process.returncode is None:
            self.process.communicate()
        if self.process.returncode:
            raise self.failure()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def processes(self) -> list[int]:
        return [self.process.pid]

    def sample_memory(self) -> None:
        """The kernel keeps no peak of the anonymous memory."""
        status = ''.join(Path(f'/proc/{one}/status').read_text() for one in self.processes())
        lines = [line.split() for line in status.splitlines()]
        for name, peak in self.peak_kib.items():
            self.peak_kib[name] = max(peak, sum(int(words[1]) for words in lines if words[0] == f'{name}:'))

    def run(self, work: Work) -> int:
        """Returns the number of operations."""
        assert self.process.stdin and self.process.stdout
        self.turns += 1
        print(work.name, work.count, work.in_flight, self.turns, file=self.process.stdin, flush=True)
        while not select.select([self.process.stdout], [], [], 0.05)[0]:
            self.sample_memory()
        answer = self.process.stdout.readline()
        if not answer:
            raise self.failure()
        return int(answer)

    def settle(self) -> None:
        self.run(Work('settle'))

    def keep_cached(self) -> None:
        self.locked = lock_in_memory(self.directory) if self.stays_cached else []

    def processor_seconds(self) -> float:
        """Includes the children that have ended, such as the one with which Redis rewrites its log."""
        fields = [Path(f'/proc/{one}/stat').read_text().rpartition(')')[2].split() for one in self.processes()]
        return sum(int(ticks) for one in fields for ticks in one[11:15]) / os.sysconf('SC_CLK_TCK')

    def measure(self, work: Work) -> Figures:
        """All figures include what the work leaves pending."""
        self.peak_kib = dict.fromkeys(self.peak_kib, 0)
        processor, disk, begin = self.processor_seconds(), written_bytes(self.directory), time.monotonic()
        count = self.run(work)
        if not work.only_reads():
            self.settle()
        seconds = time.monotonic() - begin
        self.sample_memory()
        figures = Figures(count / seconds, seconds, 1e6 * (self.processor_seconds() - processor) / count,
                          (written_bytes(self.directory) - disk) / count, *self.peak_kib.values())
        self.settle()  # earlier writes must not disturb the next contender
        self.keep_cached()
        return figures

    def measure_cold(self, work: Work, prefix: Sequence[str]) -> Figures:
        """Measures a new process, which begins with an empty page cache and leaves one."""
        self.stop()
        sync_and_evict(self.directory)
        self.start(prefix)
        self.settle()
        figures = self.measure(work)
        self.stop()
        sync_and_evict(self.directory)
        return figures

    def restart_seconds(self) -> float:
        """Kills the process, and returns the time until a new one has run a command."""
        self.kill()
        begin = time.monotonic()
        self.start()
        self.run(Work('put', 1))
        return time.monotonic() - begin
