"""Restarts members that end, as systemd does."""
import threading


class Supervisor(threading.Thread):
    """It works inside a `with` block. `statuses` has the exit status of each run that has ended."""

    def __init__(self, members):
        super().__init__(daemon=True)
        self.members = members
        self.statuses = []
        self.ending = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.join()

    def run(self):
        while not self.ending.wait(0.1):
            for member in self.members:
                if member.process.poll() is not None:
                    self.statuses.append(member.process.returncode)
                    member.start(member.program)
