#!/usr/bin/env python3
"""Prints the manual page flotilla(1), which it makes from the program's own help. usage: manual.py PROGRAM"""
import re
import subprocess
import sys
from collections.abc import Iterator

# An indented name and its description. The description may go on in lines that are indented further.
ENTRY = re.compile(r"(?m)^  (\S.*?)  +(\S.*(?:\n {3,}\S.*)*)$")
ESCAPES = {"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq"}
ENVIRONMENT = {
    "FLOTILLA": "The addresses of members, with commas between them, if -c is not given.",
    "FLOTILLA_CLUSTER_ID": "The only cluster to connect to or to accept a backup of, if --cluster-id is not given.",
    "FLOTILLA_SECRET": "The file with the secret of the cluster, if --secret is not given.",
    "FLOTILLA_CERTIFICATE": "The file with a certificate to use instead of a secret, if --certificate is not given.",
    "FLOTILLA_KEY": "The file with the private key of that certificate, if --key is not given.",
    "FLOTILLA_AUTHORITY": "The file with the authority of the cluster, if --authority is not given.",
    "FLOTILLA_SERVER_NAME": "The names in the members' certificates, if --server-name is not given.",
    "FLOTILLA_TOKEN_FILE": "The file with a named token, if --token is not given.",
    "FLOTILLA_TOKEN": "The named token itself, if no file is given.",
    "TMPDIR": "Where explain keeps its temporary copy of the data. Default: /tmp.",
}


def ask(*words: str) -> str:
    return subprocess.check_output([sys.argv[1], *words], text=True)


def escaped(text: str) -> str:
    """Keeps quotes and dashes as they are typed, so that a reader can copy them."""
    return re.sub(r"(?m)^\.", r"\\&.", "".join(ESCAPES.get(letter, letter) for letter in text))


def parse(text: str) -> tuple[str, str, list[str]]:
    """Returns the summary, the usage, and the other paragraphs."""
    parts = re.fullmatch(r"(?s)(.+?)\n+Usage: ([^\n]+)\n+(.*)", text.strip())
    if not parts:
        sys.exit(f"this help does not begin with a summary and a line of usage:\n{text}")
    return parts[1], parts[2], re.split(r"\n\n+", parts[3])


def entries(paragraph: str) -> list[tuple[str, str]]:
    """Returns the entries of a table of options or verbs, and nothing for any other paragraph."""
    title, _, body = paragraph.partition("\n")
    return ENTRY.findall(body) if title.endswith(":") and not ENTRY.sub("", body).strip() else []


def roff(paragraph: str) -> Iterator[str]:
    yield ".PP"
    if table := entries(paragraph):
        yield escaped(paragraph.partition("\n")[0])
        for name, description in table:
            yield f".TP\n.B {escaped(name)}\n{escaped(' '.join(description.split()))}"
        return
    for line in paragraph.splitlines():
        # An indented line is an example or an item. It stands alone, and wraps if the terminal is narrow.
        yield f".RS 2\n{escaped(line.strip())}\n.RE" if line.startswith(" ") else escaped(line)


def page() -> Iterator[str]:
    summary, usage, paragraphs = parse(ask("--help"))
    yield f'.TH FLOTILLA 1 "" "{ask("--version").strip()}" "User Commands"\n.nh\n.ad l'
    yield f".SH NAME\nflotilla \\- {escaped(summary[0].lower() + summary[1:].rstrip('.'))}"
    yield f".SH SYNOPSIS\n.B {escaped(usage)}\n.SH DESCRIPTION"
    for paragraph in paragraphs:
        yield from roff(paragraph)
    yield ".SH SUBCOMMANDS"
    for verb in [name for paragraph in paragraphs for name, _ in entries(paragraph) if not name.startswith("-")]:
        summary, usage, details = parse(ask(verb, "--help"))
        yield f".SS {escaped(usage)}\n{escaped(summary[0].upper() + summary[1:])}."
        for paragraph in details:
            yield from roff(paragraph)
    yield ".SH ENVIRONMENT"
    yield escaped("A FLOTILLA variable is the default of an option. serve ignores them all.")
    for variable, meaning in ENVIRONMENT.items():
        yield f".TP\n.B {variable}\n{escaped(meaning)}"
    yield ".SH FILES"
    yield ".TP\n.I /etc/flotilla/flotilla.toml\nThe options of the member that\n.B flotilla.service\nruns."
    yield ".TP\n.I /var/lib/flotilla/member\nIts data directory."
    yield ".TP\n.I /usr/share/doc/flotilla/docs\nThe pages that this manual and the messages of the program name as"
    yield ".IR docs/NAME.md ."


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(*page(), sep="\n")
