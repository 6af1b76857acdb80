"""leader_killed.py keeps a file while it kills leaders. A program repeats its work for so long, and at least once."""
import itertools
import os


def rounds():
    return itertools.takewhile(lambda number: number == 0 or os.path.exists(os.environ.get('WHILE_EXISTS', '')), itertools.count())
