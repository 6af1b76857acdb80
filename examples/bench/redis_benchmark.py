#!/usr/bin/env python3
"""Runs redis-benchmark against one member, three members, and a redis-server that syncs each write.

usage: redis_benchmark.py FLOTILLA [ROUNDS [SECONDS]]

The servers take turns, so that a disturbance hits all of them. Each turn lasts about SECONDS. The data is in build/.
"""
import os
import statistics
import subprocess
import sys
import tempfile

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..')
sys.path.insert(0, os.path.join(ROOT, 'tests', 'redis'))
from member import Client, Cluster, free_ports  # noqa: E402

KEY, VALUE = 'key:__rand_int__', 'x' * 100
TEN_CALLS = "for i = 1, 5 do redis.call('set', KEYS[1] .. i, ARGV[1]) redis.call('get', KEYS[1] .. i) end"


def rate(port, words, requests):
    """Returns requests per second. redis-benchmark fails if a reply is an error."""
    command = ['redis-benchmark', '-p', str(port), '-c', '50', '-r', '10000', '-n', str(int(requests)), '--csv', *words]
    row = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=300).stdout.splitlines()[-1]
    return float(row.split('","')[1])


def compare(ports, rounds, seconds):
    sha1, = {Client(port).ask('SCRIPT', 'LOAD', TEN_CALLS).decode() for port in ports.values()}
    loads = {'SET': ['SET', KEY, VALUE], 'SET, pipelines of 16': ['-P', '16', 'SET', KEY, VALUE],
             'GET': ['GET', KEY], 'GET, pipelines of 16': ['-P', '16', 'GET', KEY],
             'a script of ten calls': ['EVALSHA', sha1, '1', KEY, VALUE]}
    print(f'Requests per second of 50 clients, with 10,000 keys of 100 bytes: median (least to most) of {rounds} rounds\n')
    print('| | ' + ' | '.join(ports) + ' |\n' + '|---' * (len(ports) + 1) + '|')
    for name, words in loads.items():
        requests = {port: max(800, seconds * rate(port, words, 8000)) for port in ports.values()}
        turns = [[rate(port, words, count) for port, count in requests.items()] for _ in range(rounds)]
        cells = [f'{statistics.median(one):,.0f} ({min(one):,.0f} to {max(one):,.0f})' for one in zip(*turns)]
        print(f'| {name} | ' + ' | '.join(cells) + ' |', flush=True)


def main(program, rounds='3', seconds='1'):
    with (tempfile.TemporaryDirectory(dir=os.path.join(ROOT, 'build')) as directory,
          Cluster(program, directory) as one, Cluster(program, directory, 3) as three):
        port, = free_ports(1)
        with subprocess.Popen(['redis-server', '--bind', '127.0.0.1', '--port', str(port), '--save', '', '--appendonly', 'yes',
                               '--appendfsync', 'always'], cwd=directory, stdout=subprocess.DEVNULL) as redis:
            try:
                compare({'redis-server': port, 'one member': one.leader().port, 'three members': three.leader().port},
                        int(rounds), float(seconds))
            finally:
                redis.terminate()


if __name__ == '__main__':
    main(*sys.argv[1:])
