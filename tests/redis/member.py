"""Members of `flotilla serve --redis` for tests, and clients that speak the Redis protocol."""
import contextlib
import os
import random
import signal
import socket
import subprocess
import time


class Client:
    def __init__(self, port, host='127.0.0.1', source=None, timeout=30, pause=0.05):
        for _ in range(round(10 / pause)):
            try:
                self.socket = socket.create_connection((host, port), timeout=timeout, source_address=source)
                break
            except OSError:
                time.sleep(pause)
        else:
            raise OSError(f'nothing listens on port {port}')
        self.file = self.socket.makefile('rb')

    def send(self, words):
        text = bytearray(b'*%d\r\n' % len(words))
        for word in words:
            raw = word if isinstance(word, bytes) else str(word).encode('latin-1')
            text += b'$%d\r\n%s\r\n' % (len(raw), raw)
        self.socket.sendall(text)

    def read(self):
        line = self.file.readline()
        if not line.endswith(b'\n'):
            raise EOFError('the server has closed the connection')
        kind, rest = line[:1], line[1:-2]
        if kind == b'$':
            return None if rest == b'-1' else self.file.read(int(rest) + 2)[:-2]
        if kind == b'*':
            return None if rest == b'-1' else [self.read() for _ in range(int(rest))]
        return kind + rest

    def ask(self, *words):
        self.send(words)
        return self.read()

    def close(self):
        self.file.close()
        self.socket.close()


def free_ports(count):
    """No other test gets these ports, even while their members are down. The system chooses only higher ones."""
    ports = []
    for port in random.SystemRandom().sample(range(16_000, 21_000), 1000):
        with contextlib.suppress(OSError), socket.socket() as probe, socket.socket(socket.AF_UNIX) as claim:
            claim.bind(f'\0flotilla-test-port-{port}')
            probe.bind(('127.0.0.1', port))
            claim.detach()  # stays open until this process ends
            ports.append(port)
        if len(ports) == count:
            return ports
    raise OSError('too few ports are free')


@contextlib.contextmanager
def redis_server(directory):
    """Runs a real redis-server, and yields its port."""
    port, = free_ports(1)
    command = ['redis-server', '--bind', '127.0.0.1', '--port', str(port), '--save', '', '--dir', directory, '--sanitize-dump-payload', 'yes']
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env={**os.environ, 'LC_ALL': 'C'}) as server:
        try:
            yield port
        finally:
            server.terminate()


class Member:
    def __init__(self, program, directory, port, arguments=()):
        self.port = port
        self.log = directory + '.log'
        self.command = [program, 'serve', directory, '--listen', f'127.0.0.1:{port}', '--redis', *arguments]
        self.start()

    def start(self):
        with open(self.log, 'a') as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def kill(self, how=signal.SIGKILL):
        self.process.send_signal(how)
        self.process.wait()


class Cluster:
    """One or more members on this machine. It is ready when the constructor returns."""

    def __init__(self, program, directory, count=1, arguments=()):
        ports = free_ports(count)
        if count > 1:
            arguments = [*arguments, '--cluster', ','.join(f'127.0.0.1:{port}' for port in ports)]
        self.members = [Member(program, os.path.join(directory, str(port)), port, arguments) for port in ports]
        try:
            for member in self.members:
                self.wait_for(member)
        except BaseException:
            self.__exit__()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for member in self.members:
            if member.process.poll() is None:
                member.kill(signal.SIGTERM)

    def wait_for(self, member, seconds=60):
        """Waits until the member answers with what the cluster has committed."""
        deadline = time.time() + seconds
        while time.time() < deadline:
            client = Client(member.port)
            try:
                if isinstance(client.ask('EXISTS', 'x'), bytes) and client.ask('DBSIZE').startswith(b':'):
                    return
            except (OSError, EOFError):
                pass
            finally:
                client.close()
            time.sleep(0.05)
        raise TimeoutError(f'the member with port {member.port} is not ready; its log is {member.log}')

    def leader(self, seconds=30):
        deadline = time.time() + seconds
        while time.time() < deadline:
            for member in self.members:
                if member.process.poll() is not None:
                    continue
                client = Client(member.port)
                try:
                    if client.ask('RAFTSTATE') == b'Leader':
                        return member
                except (OSError, EOFError):
                    pass
                finally:
                    client.close()
            time.sleep(0.02)
        raise TimeoutError('no member leads')
