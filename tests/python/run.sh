#!/bin/sh
# Installs the Python package without a network, and tests what was installed. usage: run.sh libflotilla-c.so [OPTION...]
set -eu
here=$(realpath "$(dirname "$0")")
installed=$(mktemp -d)
trap 'rm -rf "$installed"' EXIT
FLOTILLA_LIBRARY=$(realpath "$1")
shift
export FLOTILLA_LIBRARY PYTHONDONTWRITEBYTECODE=1
python3 -m pip install --quiet --no-index --target "$installed" "$here/../../lib/python"
# In its development mode, Python overwrites the memory that it frees.
PYTHONPATH=$installed PYTHONDEVMODE=1 python3 -m unittest discover -s "$here" -p '*_test.py' "$@"
