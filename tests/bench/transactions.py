"""The Python part of `./dev bench transactions`: one caller alternates between a command and a transaction."""
import random
import statistics
import sys
import time

from flotilla.remote import Client


def transfer(txn, source, target):
    paying, paid = txn.get_many('accounts', [source, target])
    txn.put('accounts', source, paying | {'cents': paying['cents'] - 5})
    txn.put('accounts', target, paid | {'cents': paid['cents'] + 5})


def microseconds(function, *args):
    begun = time.perf_counter()
    function(*args)
    return (time.perf_counter() - begun) * 1e6


with Client(sys.argv[1]) as client:
    commands, transactions = [], []
    for _ in range(2000):
        commands.append(microseconds(client.call, 'transfer', (*random.sample(range(100_000), 2), 'none', 0)))
        transactions.append(microseconds(client.transact, transfer, *random.sample(range(100_000), 2)))
command, transaction = statistics.median(commands), statistics.median(transactions)
print(f'From Python, a command takes {command:.0f} us, and a transaction {transaction:.0f} us: '
      f'{transaction / command:.2f} times as long.')
