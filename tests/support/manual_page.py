"""Reads a page of the manual for the tests that run its commands."""

import re
import textwrap
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"


def unindent(text: str) -> str:
    """Move the code blocks of numbered steps to the margin, as a reader's copy of them is."""
    return re.sub(r"(?ms)^( +)```.*?^\1```$", lambda block: textwrap.dedent(block[0]), text)


def read(name: str) -> str:
    return unindent((DOCS / name).read_text(encoding="utf-8"))
