"""Parses the help texts that the programs print from their tables, for generate.py."""

import functools
import re
import subprocess
from pathlib import Path

HELP_COLUMN = 26  # as in sidecar/cli/common/help.c


@functools.cache
def output(program: Path, *options: str) -> str:
    return subprocess.run([program, *options], check=True, capture_output=True, encoding="utf-8", timeout=60).stdout


def unwrap(text: str) -> str:
    return " ".join(text.split())


def keys(program: Path, option: str) -> list[tuple[str, str, str]]:
    """The name, the type with the default (or nothing), and the help text of each configuration key."""
    found = re.findall(r"(?m)^(\S.*?)(?: \((.*)\))?\n((?:    .*\n)+)", output(program, option))
    if not found:
        raise ValueError(f"{program} {option} printed no key")
    return [(name, kind, unwrap(text)) for name, kind, text in found]


def paragraphs(program: Path, *subcommand: str) -> list[tuple[str, str]]:
    """The title and the body of each paragraph of --help. Prose and the usage have no title."""
    parts = output(program, *subcommand, "--help").strip("\n").split("\n\n")
    return [(m[1], m[2]) if (m := re.fullmatch(r"(?s)([a-zA-Z ]+):\n(  .*)", part)) else ("", part) for part in parts]


def entries(body: str) -> list[tuple[str, str]]:
    """Split a list of options, subcommands or exit statuses into terms and their meanings."""
    found = []
    for entry in re.split(r"\n(?=  \S| {3,4}\d+  )", body):
        first = entry.partition("\n")[0]
        if not first.startswith("  --"):
            term = first.split()[0]
        elif re.fullmatch(r"  \S+( \S+)?", first):  # too long to share a line with its meaning
            term = first.strip()
        else:
            term = first[:HELP_COLUMN].strip()
        found.append((term, unwrap(entry.replace(term, "", 1))))
    return found
