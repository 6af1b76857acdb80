#!/usr/bin/python3
"""Runs tasks of Celery. The server is their broker, stores their results and counts the parts of a chord.
usage: celery_tasks.py redis://HOST:PORT
"""
import sys

from celery import Celery, chain, chord, group
from celery.contrib.testing.worker import start_worker

from rounds import rounds

app = Celery('celery_tasks', backend=sys.argv[1], broker=sys.argv[1])
app.conf.worker_redirect_stdouts = False
app.conf.worker_prefetch_multiplier = 0
runs = []


@app.task
def add(a, b):
    return a + b


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True, max_retries=2)
def third_time(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.1)
    return 'done'


@app.task
def note(number):
    runs.append(number)


@app.task
def fail():
    raise ValueError('no')


app.backend.client.flushdb()
with start_worker(app, pool='threads', concurrency=4, perform_ping_check=False):
    assert add.delay(2, 3).get(timeout=60) == 5
    assert chain(add.s(1, 2), add.s(3))().get(timeout=60) == 6
    assert sorted(group(add.s(n, n) for n in range(20))().get(timeout=60)) == list(range(0, 40, 2))
    assert chord([add.s(n, 1) for n in range(10)])(total.s()).get(timeout=60) == 55
    assert third_time.delay().get(timeout=60) == 'done'
    assert add.apply_async((4, 4), countdown=1).get(timeout=60) == 8
    error = fail.delay().get(timeout=60, propagate=False)
    assert isinstance(error, ValueError) and str(error) == 'no', error
    for number in rounds():
        jobs = 10 * (number + 1)
        for result in [note.delay(n) for n in range(jobs - 10, jobs)]:
            result.get(timeout=60)
print(f'{jobs} jobs: {jobs - len(set(runs))} lost, {len(runs) - len(set(runs))} ran more than once')
assert sorted(runs) == list(range(jobs))
