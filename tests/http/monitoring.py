#!/usr/bin/env python3
"""monitoring.py PROGRAM SOURCES: what docs/monitoring asks for is what a member answers. Uses promtool if it is there."""
import json
import pathlib
import re
import shutil
import subprocess
import sys
import time

sys.dont_write_bytecode = True
program, sources = sys.argv[1], pathlib.Path(sys.argv[2])
sys.path.insert(0, str(sources / 'examples/http'))
from cluster import Cluster

monitoring = sources / 'docs/monitoring'
files = [monitoring / name for name in ('alerts.yml', 'grafana.json')]
cluster = Cluster(program, 1)
cluster.members[0].command += ['--journal', cluster.directory + '/archive']
with cluster:
    assert cluster.members[0].request('PUT', '/consumers/reader')[0] == 204
    status, answer = 200, b''
    while status == 200 and not (b'"reader"' in answer and b'flotilla_backup_age' in answer):
        time.sleep(0.05)
        status, answer = cluster.members[0].request('GET', '/metrics')
assert status == 200, answer

known = set(re.findall(r'^(?:# TYPE )?(flotilla_\w+)', answer.decode(), re.MULTILINE))
stages = set(re.findall(r'stage="(\w+)"', answer.decode()))
for file in files:
    text = file.read_text()
    named = set(re.findall(r'\bflotilla_\w+', text))
    assert named and named <= known, f'{file.name} names metrics that no member has: {named - known}'
    named = {stage for several in re.findall(r'stage=~?\\?"([\w|]+)', text) for stage in several.split('|')}
    assert named and named <= stages, f'{file.name} names stages that no member has: {named - stages}'
json.loads(files[1].read_text())

if not shutil.which('promtool'):
    print('promtool is not installed, so it has not checked the files (Debian: prometheus)')
    sys.exit(77)
for command in ['check metrics'], ['check config', '--syntax-only', monitoring / 'prometheus.yml'], ['check rules', files[0]]:
    subprocess.run(['promtool', *command[0].split(), *command[1:]], input=answer, check=True)
