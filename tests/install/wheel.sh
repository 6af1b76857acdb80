#!/usr/bin/env bash
# Installs the wheel in a new virtual environment, and runs a program that finds no other copy of Flotilla.
#
#   wheel.sh BUILD_DIRECTORY   makes the wheel of that build
#   wheel.sh git+URL           lets pip compile it
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "wheel: FAILED in line $LINENO"' ERR
unset FLOTILLA_LIBRARY LD_LIBRARY_PATH PYTHONPATH
wanted=$1
[[ $wanted == git+* ]] || wanted=$("$source/lib/python/bundle.py" "$1" "$work")
cd "$work"
python3 -m venv --without-pip venv
python3 -m pip --python venv/bin/python install --quiet --no-index --no-cache-dir "$wanted"
for run in 1 2; do [ "$(venv/bin/python "$source/tests/install/hello.py")" = "hello, visit number $run" ]; done

venv/bin/python - <<'PYTHON'
import importlib.metadata
import importlib.resources
import re
import sys

import flotilla
import flotilla.aio
import flotilla.remote

assert importlib.resources.files(flotilla).joinpath("py.typed").is_file()
assert importlib.metadata.version("flotilla-db") == flotilla.__version__
with open("/proc/self/maps") as maps:
    loaded = set(re.findall(r"/.*/(?:lib|flo)(?:flotilla|fmt|lmdb|lua|sqlite|xxhash).*", maps.read()))
assert loaded and all(path.startswith(sys.prefix) for path in loaded), loaded
PYTHON

# The manual's examples have the right types, and run. Those of the remote clients need the auction, and run in its tests.
blocks() { awk '/^```/ { is_code = /python/; next } is_code'; }
sed '/^## Remote clients/,$d' "$source/docs/python.md" | blocks >members.py
sed -n '/^## Remote clients/,$p' "$source/docs/python.md" | blocks >clients.py
grep -q serve_http members.py
mypy --strict --python-executable venv/bin/python members.py clients.py
venv/bin/python members.py
installed=$(echo venv/lib/*/site-packages)
mapfile -t stubbed < <(basename -s .pyi "$installed"/flotilla/_[a-z]*.pyi | sed 's/^/flotilla./')
PYTHONPATH=$installed stubtest "${stubbed[@]}"

# The process may have loaded other builds of the bundled libraries. These have the same names, and each function aborts.
mkdir others
for bundled in venv/lib/*/site-packages/flotilla/libraries/*.so.*; do
  name=$(basename "$bundled" | sed 's/^.../lib/')
  nm -D --defined-only "$(cc -print-file-name="$name")" |
    awk '$2 == "T" && $3 !~ /^_(init|fini)$/ { print "void " $3 "(void) { __builtin_abort(); }" }' |
    cc -x c -shared -fPIC -Wl,-soname,"$name" -o "others/$name" -
  for mode in RTLD_LOCAL RTLD_GLOBAL; do
    program="import ctypes, runpy, sys; ctypes.CDLL('others/$name', ctypes.$mode); runpy.run_path(sys.argv.pop(), run_name='__main__')"
    [ "$(venv/bin/python -c "$program" "$source/tests/install/hello.py")" = "hello, visit number $((++run))" ]
  done
  (cd "$(mktemp -d -p .)" && ../venv/bin/python -c "import ctypes; ctypes.CDLL('../others/$name', ctypes.RTLD_GLOBAL)
$(cat ../members.py)")
done
echo "wheel: ok"
