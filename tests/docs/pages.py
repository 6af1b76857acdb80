#!/usr/bin/env python3
"""Checks the Markdown pages against the repository.

- Every relative link leads to a file, and every anchor to a heading.
- Every C++ block is an excerpt of an example or a test, apart from its indentation. A line "// ..." skips code.
  The files of the tutorial and of routes.md are exempt, because sessions.py compiles them.
- A link into tests/ whose text is in quotation marks names a test case of that file.
- Every `./dev test NAME` names a test, and every `Options::name` and `Errc::name` is in the headers.

usage: pages.py [ROOT]
"""
import functools
import os
import re
import sys
from pathlib import Path

FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
LINK = re.compile(r"\[([^\[\]]*)\]\(([^()\s]+)\)")
STRING = r'"((?:[^"\\]|\\.)*)"'
HEADERS = {"Options": "options.hpp", "CallOptions": "db.hpp", "DB": "db.hpp", "Errc": "error.hpp", "Status": "status.hpp"}


def files_below(root):
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not re.match(r"\.|build|subprojects|node_modules", name)]
        yield from (Path(folder, name) for name in sorted(names))


@functools.cache
def read(path):
    return path.read_text(encoding="utf-8")


def anchors(page):
    headings = re.findall(r"^#+ (.*)", FENCE.sub("", read(page)), re.M)
    named = set(re.findall(r'<a name="([^"]+)"', read(page)))
    return named | {re.sub(r"<[^>]*>|[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@functools.cache
def test_cases(source):
    """The names of the test cases, without the codes of tests/catalogue.md at their ends."""
    names = ("".join(re.findall(STRING, case[0])) for case in re.findall(rf"TEST_CASE\w*\((?:\w+,)?((?:\s*{STRING})+)", read(source)))
    return {re.sub(r" \([A-Z]\d[^()]*\)$", "", name) for name in names}


def without_indentation(code):
    return "\n" + "".join(line.strip() + "\n" for line in code.splitlines() if line.strip())


def link_problems(page):
    for text, target in LINK.findall(re.sub(r"`[^`\n]*`", "code", FENCE.sub("", read(page)))):
        if re.match(r"[a-z]+:", target):
            continue
        name, _, anchor = target.partition("#")
        path = page.parent / name if name else page
        if not path.exists():
            yield f"{target} does not exist"
        elif anchor and (path.suffix != ".md" or anchor not in anchors(path)):
            yield f"{target} is not a heading"
        elif text.startswith('"') and path.suffix == ".cpp" and " ".join(text[1:-1].split()) not in test_cases(path):
            yield f"{name} has no test case {text}"


def excerpt_problems(page, sources):
    for language, code in FENCE.findall(read(page)):
        if page.name in ("tutorial.md", "routes.md") and re.match(r"// \w+\.[ch]pp\n", code):
            continue
        parts = [without_indentation(part) for part in code.split("// ...\n")]
        if language == "cpp" and not any(all(part in source for part in parts) for source in sources):
            yield f"no example or test contains the C++ block that begins with: {code.splitlines()[0]}"


def name_problems(page, root, tests):
    if page.name == "CHANGELOG.md":  # it also names what no longer exists
        return
    for names in re.findall(r"`\./dev test((?: [a-z_]+)+)`", read(page)):
        yield from (f"there is no test {name}" for name in names.split() if name not in tests)
    for scope, name in re.findall(rf"`({'|'.join(HEADERS)})::(\w+)", read(page)):
        if not re.search(rf"\b{name}\b", read(root / "include/flotilla" / HEADERS[scope])):
            yield f"there is no {scope}::{name}"


def problems(root):
    files = list(files_below(root))
    sources = [without_indentation(read(path)) for path in files
               if path.suffix in (".cpp", ".hpp") and path.relative_to(root).parts[0] in ("examples", "tests")]
    tests = {name for path in files if path.name == "meson.build" for name in re.findall(r"\btest\('(\w+)'", read(path))}
    for page in (path for path in files if path.suffix == ".md"):
        for problem in (*link_problems(page), *excerpt_problems(page, sources), *name_problems(page, root, tests)):
            yield f"{page.relative_to(root)}: {problem}"


if __name__ == "__main__":
    found = list(problems(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]))
    print("\n".join(found) or "pages: ok")
    sys.exit(1 if found else 0)
