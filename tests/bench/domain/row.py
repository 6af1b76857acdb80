"""Starts the contenders of one row of rows.py, lets them take turns, and prints their figures."""
import argparse
import contextlib
import dataclasses
import shutil
import statistics
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import servers
from contenders import Figures, Work, Worker, memory_limit, sync_and_evict

T = TypeVar('T')


@dataclasses.dataclass(frozen=True)
class Program:
    """The command line of a worker."""
    name: str
    keys: int = 0
    settings: tuple[str, ...] = ()
    folder: Path | None = None  # of another build's workers

    def plus(self, **more: object) -> 'Program':
        added = (f'{name}={value}' for name, value in more.items())
        return dataclasses.replace(self, settings=(*self.settings, *added))


def spread(values: list[float], form: str = '.2f') -> str:
    return f'{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})'


def print_rounds(title: str, rounds: dict[str, list[Figures]]) -> None:
    """Prints medians and ranges. Each ratio is to the first contender in the same round."""
    print(f'\n{title}\n{"":14}{"per second":>36}{"ratio":>23}  seconds  processor us  disk bytes  peak MiB  with maps')
    for name, own in rounds.items():
        ratios = [one.rate / peer.rate for one, peer in zip(own, next(iter(rounds.values())))]
        print(f'{name:14}{spread([one.rate for one in own], ",.0f"):>36}{spread(ratios):>23}'
              f'{statistics.median(one.seconds for one in own):9.1f}'
              f'{statistics.median(one.processor_us for one in own):14.2f}'
              f'{statistics.median(one.disk_bytes for one in own):12,.0f}'
              f'{max(one.anonymous_kib for one in own) >> 10:10}'
              f'{max(one.resident_kib for one in own) >> 10:11}', flush=True)


class Row(contextlib.ExitStack):
    """Owns the contenders, and their directories."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options

    def directory(self) -> Path:
        return Path(self.enter_context(tempfile.TemporaryDirectory('', 'flotilla-bench-', self.options.directory)))

    def memory_limit(self, limit: int) -> list[str]:
        return self.enter_context(memory_limit(self.directory().name, limit))

    def ours(self, name: str, keys: int = 0) -> Program:
        """A worker with Flotilla's default options, unless the command line sets a buffer."""
        buffer = self.options.buffer
        return Program(name, keys) if buffer is None else Program(name, keys).plus(write_buffer_bytes=buffer)

    def baseline(self, ours: Program) -> dict[str, Program]:
        """The same worker of the other build, if the command line names one."""
        return {'baseline': dataclasses.replace(ours, folder=self.options.baseline)} if self.options.baseline else {}

    def beside_baseline(self, ours: Program) -> dict[str, Program]:
        return {**(self.baseline(ours) or {'no buffer': ours.plus(write_buffer_bytes=0)}), 'Flotilla': ours}

    def ready(self, worker: Worker) -> Worker:
        self.callback(worker.kill)
        worker.settle()
        worker.keep_cached()
        return worker

    def command(self, program: Program) -> list[str]:
        folder = program.folder or self.options.build / 'tests/bench/domain'
        return [str(folder / program.name), str(program.keys), *program.settings]

    def worker(self, program: Program, stays_cached: bool) -> Worker:
        return self.ready(Worker(self.command(program), self.directory(), stays_cached))

    def start(self, programs: dict[str, Program], stays_cached: bool = True) -> dict[str, Worker]:
        return {name: self.worker(one, stays_cached) for name, one in programs.items()}

    def remote(self, keys: int, cluster: servers.Servers) -> Worker:
        self.callback(cluster.kill)
        return self.ready(servers.RemoteWorker(self.command(Program('on_remote', keys).plus(**cluster.settings())),
                                               cluster))

    def served(self, keys: int, members: int, protocol: str) -> Worker:
        """Members that run as `flotilla serve`, with a client of this protocol."""
        program = self.options.build / 'src/cli/flotilla'
        return self.remote(keys, servers.Flotilla(self.directory(), program, members, protocol, self.options.buffer))

    def once(self, program: Program, work: Work) -> Figures:
        """Measures a new database, and checks the result."""
        with Row(self.options) as own:
            worker = own.worker(program, False)
            figures = worker.measure(work)
            worker.run(Work('check'))
        return figures

    def on_copy(self, original: Worker, work: Work, is_checked: bool = True) -> Figures:
        """Does the same with a copy of a database."""
        original.stop()
        with Row(self.options) as own:
            copy = shutil.copytree(original.directory, own.directory(), symlinks=True, dirs_exist_ok=True)
            sync_and_evict(copy)  # the worker caches it in its own way
            worker = own.ready(Worker(original.command, copy))
            figures = worker.measure(work)
            if is_checked:
                worker.run(Work('check'))
        return figures

    def turns(self, title: str, contenders: dict[str, T], measure: Callable[[T], Figures]) -> None:
        rounds: dict[str, list[Figures]] = {name: [] for name in contenders}
        for number in range(self.options.rounds):
            for name in reversed(rounds) if number % 2 else rounds:
                rounds[name].append(measure(contenders[name]))
        print_rounds(title, rounds)

    def compare(self, title: str, work: Work, workers: dict[str, Worker]) -> None:
        self.turns(title, workers, lambda worker: worker.measure(work))
