"""What a database holds: as LMDB's own tool reads it, and as Redis clients see it."""
import struct
import subprocess

from workload import as_text

RESERVED = '__flotilla'
MIRROR = '__mirror:'
READS = {b'+string': 'GET {}', b'+list': 'LRANGE {} 0 -1', b'+set': 'SMEMBERS {}', b'+hash': 'HGETALL {}',
         b'+zset': 'ZRANGE {} 0 -1 WITHSCORES', b'+stream': 'XINFO STREAM {} FULL COUNT 0'}


def dump(file):
    """Returns the pairs of each table in a backup, or in the data.mdb of a closed database."""
    text = subprocess.run(['mdb_dump', '-n', '-a', file], check=True, capture_output=True, text=True).stdout
    file.with_name(file.name + '-lock').unlink(missing_ok=True)
    tables = {}
    for line in text.splitlines():
        if line.startswith('database='):
            words = tables[line.removeprefix('database=')] = []
        elif line.startswith(' '):
            words.append(as_text(bytes.fromhex(line)))
    return {name: [list(pair) for pair in zip(words[::2], words[1::2])] for name, words in tables.items()}


def of_file(file):
    tables = dump(file)
    reserved = dict(tables.pop(RESERVED))
    if len(reserved['format']) > 4:  # it has a checksum, so the other values do too, unless they have a mirror
        mirrors = {name: tables.pop(MIRROR + name) for name in list(tables) if MIRROR + name in tables}
        assert all(tables[name] == pairs for name, pairs in mirrors.items()), 'a table differs from its mirror'
        tables |= {name: [[key, value[:-4]] for key, value in pairs] for name, pairs in tables.items()
                   if name not in mirrors}
    index, _, _, _, digest = struct.unpack_from('<5Q', reserved['applied'].encode('latin-1'))
    timers = {key: value for key, value in reserved.items() if key.startswith('timer/')}
    return {'index': index, 'digest': f'{digest:016x}', 'timers': timers, 'tables': tables}


def of_redis(member):
    with member.redis() as client:
        seen = {'users': client.ask('ACL', 'LIST'), 'functions': client.ask('FUNCTION', 'LIST', 'WITHCODE'),
                'settings': client.ask('CONFIG', 'GET', 'notify-keyspace-events', 'stream-node-max-entries')}
        for database in range(16):
            client.ask('SELECT', database)
            for key in client.ask('KEYS', '*'):
                read = [key if word == '{}' else word for word in READS[client.ask('TYPE', key)].split()]
                seen[f'{database} {as_text(key)}'] = [client.ask('PEXPIRETIME', key), client.ask(*read)]
    return {name: as_text(reply) for name, reply in seen.items()}


def of_member(member):
    file = member.directory.with_name('contents.backup')
    member.run('backup', file)
    found = of_file(file)
    file.unlink()
    return {**found, 'redis': of_redis(member)}
