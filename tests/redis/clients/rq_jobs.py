#!/usr/bin/python3
"""Runs jobs of RQ in a worker of its own: results, a failure, a dependency, and a job for later.
usage: rq_jobs.py redis://HOST:PORT
"""
import datetime
import operator
import os
import subprocess
import sys
import time

from redis import Redis
from rq import Queue, Retry
from rq.job import JobStatus

from rounds import rounds

client = Redis.from_url(sys.argv[1])
client.flushdb()
queue = Queue(connection=client)
product = queue.enqueue(operator.mul, 6, 7)
failure = queue.enqueue(operator.truediv, 1, 0, retry=Retry(max=1))
after = queue.enqueue(operator.add, 1, 2, depends_on=product)
later = queue.enqueue_in(datetime.timedelta(seconds=1), operator.neg, 5)
assert queue.job_ids == [product.id, failure.id] and after.get_status() == JobStatus.DEFERRED

worker = [sys.executable, '-m', 'rq.cli', 'worker', '--quiet', '--with-scheduler', '--url', sys.argv[1]]
environment = {**os.environ, 'LC_ALL': 'C.UTF-8'}
jobs = []


def wait_for(job):
    deadline = time.time() + 100
    while job.get_status(refresh=True) not in (JobStatus.FINISHED, JobStatus.FAILED):
        assert time.time() < deadline, f'{job} is lost'
        time.sleep(0.05)


with subprocess.Popen(worker, env=environment) as process:
    try:
        for _ in rounds():
            jobs += [queue.enqueue(operator.neg, len(jobs) + n) for n in range(5)]
            wait_for(jobs[-1])
        for one in failure, after, later:
            wait_for(one)
    finally:
        process.terminate()
# Each run of a job adds an entry to its stream of results.
assert [[result.return_value for result in job.results()] for job in jobs] == [[-n] for n in range(len(jobs))]
print(f'{len(jobs)} jobs: each ran once')
assert (product.result, after.result, later.result) == (42, 3, -5)
assert failure.get_status(refresh=True) == JobStatus.FAILED and 'ZeroDivisionError' in failure.exc_info
assert failure.id in queue.failed_job_registry and product.id in queue.finished_job_registry
