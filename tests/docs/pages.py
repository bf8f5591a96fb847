"""The repository's text files and Markdown pages, for the documentation tests."""

import functools
import re
from pathlib import Path

from manual_page import unindent

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = (".ci", "broker", "docs", "hooks", "manifests", "sidecar", "tests", "units")
BLOCK = re.compile(r"(?ms)^```(\w*)\n(.*?)^```")


@functools.cache
def sources():
    """Map each source file's path, relative to the root, to its text."""
    paths = [*ROOT.glob("[!.]*"), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    return {
        str(path.relative_to(ROOT)): path.read_text(encoding="utf-8", errors="replace")
        for path in sorted(paths)
        if path.is_file() and path.suffix not in (".svg", ".png", ".xz")
        and not {"corpus", "__pycache__"} & set(path.parts)
    }


def pages():
    return {name: unindent(text) for name, text in sources().items() if name.endswith(".md")}


def manual():
    return {name: text for name, text in pages().items() if name.startswith("docs/")}


def blocks(text, language):
    return [body for tag, body in BLOCK.findall(text) if tag == language]


def prose(text):
    return BLOCK.sub("", unindent(text))


def anchor(heading):
    """As GitHub makes it."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
