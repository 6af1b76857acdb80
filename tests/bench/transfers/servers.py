"""Starts the contenders of the transfer benchmark on loopback, and tells their processor time and memory."""
import contextlib
import os
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOKEN = secrets.token_hex(16)
ALL_MONEY = str(10**14)


def output(*words, **options):
    done = subprocess.run([*map(str, words)], text=True, capture_output=True, timeout=600, **options)
    if done.returncode != 0:
        raise RuntimeError(f'{words}: {done.stdout[-500:]}{done.stderr[-500:]}')
    return done.stdout.strip()


def once_it_works(ask):
    for _ in range(600):
        with contextlib.suppress(RuntimeError, FileNotFoundError):
            return ask()
        time.sleep(0.1)
    return ask()


def with_children(pid):
    with contextlib.suppress(OSError):
        return [pid, *(one for child in Path(f'/proc/{pid}/task/{pid}/children').read_text().split()
                       for one in with_children(child))]
    return []


def read_or_empty(path):
    with contextlib.suppress(OSError):
        return Path(path).read_text()
    return ''


class Server(contextlib.AbstractContextManager):
    """Without a subclass, it is only a directory, for contenders that run in their caller."""

    stop_signal = signal.SIGKILL

    def __init__(self, options):
        self.options, self.process = options, None
        self.folder = Path(tempfile.mkdtemp(dir=options.directory))
        with socket.create_server(('127.0.0.1', 0)) as listener:
            self.port = listener.getsockname()[1]
        self.address = f'127.0.0.1:{self.port}'
        try:
            self.begin()
        except BaseException:
            self.__exit__()
            raise

    def begin(self):
        pass

    def check(self):
        """Raises if the transfers have made or lost money."""

    def start(self, *words, **options):
        with open(self.folder / 'log', 'a') as log:
            self.process = subprocess.Popen([*map(str, words)], cwd=self.folder, stdout=log, stderr=log, **options)

    def read_each(self, name):
        return [read_or_empty(f'/proc/{pid}/{name}') for pid in with_children(self.process.pid)] if self.process else []

    def processor_seconds(self):
        """Includes the children that have ended."""
        ticks = sum(int(one) for text in self.read_each('stat') for one in text.rpartition(')')[2].split()[11:15])
        return ticks / os.sysconf('SC_CLK_TCK')

    def peak_bytes(self):
        """That of the largest process, including the files that it has mapped."""
        return 1024 * max((int(line.split()[1]) for text in self.read_each('status') for line in text.splitlines()
                           if line.startswith('VmHWM')), default=0)

    def __exit__(self, *_):
        if self.process:
            self.process.send_signal(self.stop_signal)
            self.process.wait()
        shutil.rmtree(self.folder)


class Flotilla(Server):
    def begin(self):
        (self.folder / 'token').write_text(TOKEN)
        self.start(self.options.bank, 'serve', 'data', '--listen', self.address, '--http-token', 'token')
        self.ask('status', '--wait')
        self.ask('migrate')
        self.ask('call', 'seed')
        self.ask('call', 'fill', 0, 1000)

    def ask(self, subcommand, *words):
        return output(self.options.bank, subcommand, '-c', self.address, *words, cwd=self.folder)

    def check(self):
        assert self.ask('query', 'total') == ALL_MONEY


class Postgres(Server):
    stop_signal = signal.SIGQUIT

    def begin(self):
        user = {'user': 'nobody'} if os.getuid() == 0 else {}  # it refuses to run as root
        if user:
            shutil.chown(self.folder, **user)
        self.flags = ['-h', '127.0.0.1', '-p', self.port, '-U', 'bench']
        output(self.options.peers / 'initdb', '-N', '-U', 'bench', '-A', 'trust', 'data', cwd=self.folder, **user)
        self.start(self.options.peers / 'postgres', '-D', 'data', '-h', '127.0.0.1', '-p', self.port, '-k', '', **user)
        once_it_works(lambda: self.sql('SELECT 1'))
        self.sql((HERE / 'postgres.sql').read_text())

    def sql(self, text):
        return output(self.options.peers / 'psql', *self.flags, '-XAtq', '-v', 'ON_ERROR_STOP=1', 'postgres',
                      input=text)

    def check(self):
        assert self.sql('SELECT sum(balance) FROM accounts') == ALL_MONEY


class Tarantool(Server):
    def begin(self):
        self.start('tarantool', HERE / 'tarantool.lua', self.address)
        once_it_works((self.folder / 'ready').stat)


class Valkey(Server):
    def begin(self):
        self.start(self.options.peers / 'valkey-server', '--bind', '127.0.0.1', '--port', self.port, '--appendonly',
                   'yes', '--appendfsync', 'always', '--save', '')
        cli = [self.options.peers / 'valkey-cli', '-e', '-h', '127.0.0.1', '-p', self.port]
        once_it_works(lambda: output(*cli, 'FUNCTION', 'LOAD', (HERE / 'valkey.lua').read_text()))
        output(*cli, 'FCALL', 'seed', 0)
