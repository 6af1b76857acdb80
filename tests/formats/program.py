"""A build of the program `flotilla`, and the members that it runs."""
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / 'redis'))
from member import Client, free_ports

PATIENCE = 60  # seconds


def require(holds, otherwise):
    if not holds:
        raise AssertionError(otherwise)


def wait_until(what, condition):
    """Returns the first true result of the condition."""
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        require(time.monotonic() < deadline, f'waited {PATIENCE} s in vain until {what}')
        time.sleep(0.02)
    return result


class Program:
    def __init__(self, path, environment=None):
        self.path = os.path.abspath(path)
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith('FLOTILLA') or name in ('FLOTILLA_MUTANT', 'FLOTILLA_REACHED')}
        self.environment.update(environment or {})

    def at(self, moment, clock_library, directory):
        """Returns the same program with a wall clock that shows `moment` now. See tests/chaos/clock.cpp."""
        file = directory / f'clock{moment}'
        file.write_bytes(struct.pack('q', moment - int(time.time())))
        return Program(self.path, {'LD_PRELOAD': os.path.abspath(clock_library), 'CHAOS_CLOCK': str(file)})

    def attempt(self, *words):
        return subprocess.run([self.path, *map(str, words)], env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, encoding='latin-1', timeout=PATIENCE)

    def run(self, *words):
        """Returns the output of a verb that must succeed."""
        ran = self.attempt(*words)
        require(ran.returncode == 0, f'{" ".join(ran.args)} has failed:\n{ran.stdout}{ran.stderr}')
        return ran.stdout


class Member:
    """`flotilla serve` with all services. At the end of a `with` block, it is killed."""

    def __init__(self, program, directory, *options, host='127.0.0.1', port=None):
        self.directory = directory
        self.options = options
        self.port = port or free_ports(1)[0]
        self.address = f'{host}:{self.port}'
        self.log = directory.with_name(directory.name + '.log')
        self.start(program)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.kill()
        if failure:
            print(f'The end of {self.log.name}:', *self.log.read_text().splitlines()[-12:], sep='\n  ', file=sys.stderr)

    def start(self, program):
        self.program = program
        words = ['serve', self.directory, '--listen', self.address, '--http', '--redis', *self.options]
        with open(self.log, 'a') as log:
            self.log_begin = log.tell()
            self.process = subprocess.Popen([program.path, *words], env=program.environment, stdout=log, stderr=log)

    def serves(self):
        require(self.process.poll() is None, f'the member of {self.directory} has ended')
        return b'This member listens at' in self.log.read_bytes()[self.log_begin:]

    def wait(self):
        """Waits until the member has all that the cluster has committed."""
        wait_until(f'{self.address} is ready', lambda: self.serves() and self.is_current())

    def is_current(self):
        """With a secret, only the probes need no credential."""
        status = self.http('GET', '/tables')[0]
        return (self.http('GET', '/readyz')[0] if status == 401 else status) == 200

    def close(self):
        self.process.send_signal(signal.SIGTERM)
        require(self.process.wait(PATIENCE) == 0, f'the member of {self.directory} has not closed cleanly')

    def kill(self):
        self.process.kill()
        self.process.wait()

    def kill_and_lose_redo_log(self):
        """A power loss may do this. The next start then runs the newest commands again."""
        self.kill()
        shutil.rmtree(self.directory / 'redo')

    def run(self, verb, *words):
        return self.program.run(verb, '-c', self.address, *words)

    def redis(self):
        return contextlib.closing(Client(self.port, timeout=PATIENCE))

    def http(self, method, path, body='', *headers):
        """Returns the status, the body and the ETag. A header is "NAME:VALUE"."""
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE)) as connection:
            connection.request(method, path, body or None, dict(header.split(':', 1) for header in headers))
            response = connection.getresponse()
            return response.status, response.read().decode('latin-1'), response.getheader('ETag')

    def status(self):
        return json.loads(self.http('GET', '/status')[1])
