#!/usr/bin/env python3
"""Prints a public header as Doxygen needs it. The headers are written for people, and have no Doxygen markup.

The opening comment describes the file, indented lines are code, and all other text is literal. Comments between
declarations state rules for several of them, so they are appended to the description of the file.
"""
import itertools
import re
import sys


def literal(text):
    # Doxygen can cut a long summary at a dot inside a list of characters, and then misses the end of the code span.
    text = re.sub(r"(?<= )`([-_@]*\.[-_@]*)`", r"'\1'", text)
    return re.sub(r"`[^`]*`|\"[^\"]*\"|([<>@\\#&%*])", lambda found: "\\" + found[1] if found[1] else found[0], text)


def markup(lines):
    """Converts the lines of one comment, which come without their slashes."""
    for paragraph in re.split(r"\n\n(?=\S)", "\n".join(lines)):
        text, _, code = paragraph.partition("\n\n  ")
        yield from literal(text).split("\n")
        if code:
            yield from ["", "@code", *(line[2:] for line in ("  " + code).split("\n")), "@endcode"]
        yield ""


def comment_marker(line):
    found = re.match(r" *///?(?= |$)", line)
    return found[0] if found else None


def convert(header):
    header = re.sub(r"^( *) (?:private|protected):\n.*?^(?=\1};|\1 public:)", "", header, flags=re.M | re.S)
    header = re.sub(r"(?<=\d)'(?=\d)", "", header)  # Doxygen takes a digit separator for a quotation mark
    blocks = [(marker, list(lines)) for marker, lines in itertools.groupby(header.splitlines(), comment_marker)]
    notes = []
    for number, (marker, lines) in enumerate(blocks):
        if marker is None:
            yield from (re.sub(r"(?<=///<).*", lambda found: literal(found[0]), line) for line in lines)
            continue
        text = [line[len(marker) + 1:] for line in lines]
        stands_alone = number + 1 < len(blocks) and not blocks[number + 1][1][0]
        if number == 0:
            yield from ("/// " + line for line in ["@file", *markup(text)])
        elif marker.endswith("///"):
            yield from ("/// " + line for line in markup(text))
        elif stands_alone and len(text) > 1:
            notes += markup([re.sub(r"^---+ (.)(.*)", lambda title: f"__{title[1].upper()}{title[2]}__", text[0]), *text[1:]])
    if notes:
        yield from ("/// " + line for line in ["@file", "@details", *notes])


if __name__ == "__main__":
    with open(sys.argv[1], encoding="utf-8") as source:
        print("\n".join(convert(source.read())))
