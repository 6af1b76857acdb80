#!/usr/bin/python3
"""Builds the site into DIRECTORY/site, and checks the links in the result. It needs Debian's Python, which has MkDocs.

The pages link to files all over the repository. So this follows their links and copies what it finds, in the same layout.
A link to a public header leads to the API reference, and any other source file becomes a page of its own.

usage: build.py DIRECTORY
"""
import functools
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CODE_OR_LINK = re.compile(r"^```.*?^```$|`[^`\n]*`|\]\((?![a-z]+:)([^()\s#]+)(#[^()\s]*)?\)", re.M | re.S)
LANGUAGES = {".cpp": "cpp", ".hpp": "cpp", ".c": "c", ".py": "python", ".sh": "sh", ".json": "json", ".yml": "yaml"}


def source_page(path):
    text = "\n".join(sorted(os.listdir(path))) if path.is_dir() else path.read_text(encoding="utf-8")
    return (f"---\nhide: [toc]\n---\n# {path.relative_to(ROOT)}\n\n"
            f"````{LANGUAGES.get(path.suffix, 'text')}\n{text.rstrip()}\n````\n")


def stage(path, pages):
    """Puts a file and everything that it links to below `pages`. Returns where links to the file must lead."""
    if path.parent in (ROOT / "include/flotilla", ROOT / "lib/flotilla"):
        return pages / "reference" / (path.name.replace("_", "__").replace(".", "_8") + ".html")
    is_source = path.suffix not in (".md", ".svg", ".png", ".css")
    # MkDocs leaves out folders whose names begin with a dot.
    copy = pages / (str(path.relative_to(ROOT)).lstrip(".") + (".md" if is_source else ""))
    if copy.exists():
        return copy
    copy.parent.mkdir(parents=True, exist_ok=True)
    copy.write_bytes(source_page(path).encode() if is_source else path.read_bytes())

    def follow(link):
        if not link[1]:
            return link[0]
        return f"]({os.path.relpath(stage((path.parent / link[1]).resolve(), pages), copy.parent)}{link[2] or ''})"

    if path.suffix == ".md":
        copy.write_text(CODE_OR_LINK.sub(follow, path.read_text(encoding="utf-8")), encoding="utf-8")
    return copy


@functools.cache
def anchors(page):
    return set(re.findall(r'(?:id|name)="([^"]+)"', page.read_text(encoding="utf-8")))


def broken_links(site):
    for page in site.rglob("*.html"):
        for name, anchor in set(re.findall(r'<\w[^<>]* (?:href|src)="(?![a-z]+:|/)([^"#]*)#?([^"]*)"', page.read_text(encoding="utf-8"))):
            target = Path(os.path.normpath(page.parent / unquote(name))) if name else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                yield f"{page}: {name}#{anchor} does not exist"


def build(directory):
    listed = {ROOT / name for name in re.findall(r"[\w/.-]+\.(?:md|svg|css)\b", (HERE / "mkdocs.yml").read_text())}
    for page in set(ROOT.glob("docs/*.md")) - listed:
        sys.exit(f"{page} is not in the navigation. Add it to {HERE}/mkdocs.yml.")
    pages = directory / "pages"
    shutil.rmtree(pages, ignore_errors=True)
    for path in listed:
        stage(path, pages)
    shutil.copy(HERE / "mkdocs.yml", directory)
    for command in (["doxygen", HERE / "Doxyfile"], [sys.executable, "-m", "mkdocs", "build", "--strict", "-f", directory / "mkdocs.yml"]):
        done = subprocess.run(command, cwd=ROOT, env={**os.environ, "SITE": str(pages)}, capture_output=True, text=True)
        if done.returncode != 0:
            sys.exit(done.stdout + done.stderr)
    if broken := list(broken_links(directory / "site")):
        sys.exit("\n".join(broken))
    print(f"docs: ok, {directory}/site/index.html")


if __name__ == "__main__":
    build(Path(sys.argv[1]).resolve())
