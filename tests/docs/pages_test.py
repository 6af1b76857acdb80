#!/usr/bin/env python3
"""pages.py and sessions.py accept a correct page, and notice each kind of mistake."""
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
import pages
import sessions

FILES = {
    "include/flotilla/options.hpp": "Address listen;",
    "tests/meson.build": "test('log', program)",
    "tests/a.cpp": 'TEST_CASE("it " "holds (P1)") {\n  one();\n  two();\n  three();\n}\n',
}
PAGE = """# A title
[up](#a-title), ["it holds"](tests/a.cpp), `./dev test log`, `Options::listen`
```cpp
one();
// ...
three();
```
```diff
# a.patch
+$saved
```
```console
$ grep -c saved a.patch
1
$ seq 3
...
3
$ true
```
"""
MISTAKES = [("#a-title", "#title"), ("a.cpp", "b.cpp"), ("it holds", "it"), ("test log", "test lag"), ("::listen", "::list"),
            ("// ...\n", ""), ("one", "ne"), ("seq 3", "seq 4"), ("true", "false"), ("true", "echo more"),
            ("# a.patch", "# b.patch"), ("+$saved", "+lost"), ("one();", "// a.cpp")]


def problems(page):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in {**FILES, "README.md": page}.items():
            Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
            Path(folder, name).write_text(text)
        return [*pages.problems(Path(folder)), *sessions.problems(page, Path(folder))]


assert not problems(PAGE), problems(PAGE)
for right, wrong in MISTAKES:
    assert len(problems(PAGE.replace(right, wrong))) == 1, f"{wrong!r} in place of {right!r} was not noticed"
