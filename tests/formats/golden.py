"""What the scripts share that both record golden files and check them."""
import pathlib
import sys
import tarfile
import tempfile
import unittest


def unpack(file, enter_context):
    """Returns a temporary directory with the files of that archive. `enter_context` is that of its owner."""
    directory = pathlib.Path(enter_context(tempfile.TemporaryDirectory()))
    with tarfile.open(file) as archive:
        archive.extractall(directory)
    return directory


def main(record, options):
    """With the option --record, calls `record` with an empty directory. Otherwise, runs the script's tests."""
    if options == ['--record']:
        with tempfile.TemporaryDirectory() as scratch:
            record(pathlib.Path(scratch))
    else:
        unittest.main(argv=sys.argv[:1] + options)
