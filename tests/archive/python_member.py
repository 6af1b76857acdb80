"""A member with commands in Python. It answers each line of its input with its status.

usage: python_member.py DIRECTORY ADDRESS CLUSTER ARCHIVE
"""
import datetime
import json
import sys

import flotilla

commands = flotilla.Commands()


@commands.add
def count(txn, name):
    counts = txn.table('counts')
    counts[name] = str(int(counts.get(name, 0)) + 1)
    return counts[name]


@commands.add
def beat(txn):
    count(txn, 'beats')
    txn.schedule(txn.time() + datetime.timedelta(milliseconds=20), 'beat')


@commands.add
def shuffle(txn, number):
    """Has results that its arguments do not determine, and sometimes fails after it has written."""
    users = txn.table('users')
    users[str(txn.random() % 20)] = txn.time().isoformat()
    users.remove(str(txn.random() % 20))
    tags = txn.table('tags', duplicates=True)
    tags.put('tag', number)
    tags.remove('tag', str(int(number) - 2))
    if int(number) % 10 == 0:
        tags.clear()
    txn.notify('shuffled', number)
    txn.cancel(txn.schedule(txn.time() + datetime.timedelta(hours=1), 'beat'))
    if int(number) % 7 == 0:
        raise flotilla.Error('this number is unlucky')


directory, address, cluster, archive = sys.argv[1:]
with flotilla.DB(directory, commands, listen=address, cluster=cluster.split(','), journal_dir=archive,
                 trailing_entries=200, segment_bytes='64KiB', log_cache_bytes='16KiB') as db:
    for _ in sys.stdin:
        print(json.dumps(db.status()), flush=True)
