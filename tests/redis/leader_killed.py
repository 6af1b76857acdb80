#!/usr/bin/env python3
"""Runs a program that uses Redis, and kills the leader again and again. The program is connected to another member.

usage: leader_killed.py FLOTILLA KILLS PROGRAM ARGUMENT...     "URL" in an argument stands for the server
With RECONNECTS=1, the program is connected to the leader itself, and loses its connections.
The file that the program finds in WHILE_EXISTS is removed after the last kill.
"""
import os
import subprocess
import sys
import tempfile
import time

from member import Client, Cluster


def wait_for_work(member, load):
    """Returns when the program has sent some commands, so that no leader is killed while it starts or recovers."""
    client = Client(member.port)
    commands = lambda: int(client.ask('INFO', 'stats').split(b'total_commands_processed:')[1].split()[0])
    first = commands()
    for own in range(1200):
        if load.poll() is not None or commands() - own > first + 200:
            return client.close()
        time.sleep(0.1)
    raise TimeoutError('the program sends no commands')


def kill_leaders(program, cluster, load, kills):
    own, *others = cluster.members
    victims = [own] if 'RECONNECTS' in os.environ else others
    killed = 0
    for _ in range(10 * kills):
        wait_for_work(own, load)
        if load.poll() is not None or killed == kills:
            break
        leader = cluster.leader()
        if leader not in victims:
            subprocess.run([program, 'transfer', '-c', f'127.0.0.1:{own.port}', f'127.0.0.1:{victims[killed % len(victims)].port}'],
                           stdout=subprocess.DEVNULL, check=False)
            continue
        leader.kill()
        killed += 1
        cluster.leader()
        leader.start()
        cluster.wait_for(leader)
    return killed


def main():
    program, kills, *command = sys.argv[1:]
    with tempfile.TemporaryDirectory() as directory, Cluster(program, directory, 3) as cluster:
        url = f'redis://127.0.0.1:{cluster.members[0].port}'
        flag = tempfile.NamedTemporaryFile()
        load = subprocess.Popen([word.replace('URL', url) for word in command], env={**os.environ, 'WHILE_EXISTS': flag.name})
        try:
            with flag:
                killed = kill_leaders(program, cluster, load, int(kills))
            print(f'{killed} leaders were killed', flush=True)
            return load.wait(timeout=300) or killed < int(kills)
        finally:
            if load.poll() is None:
                load.terminate()


sys.exit(main())
