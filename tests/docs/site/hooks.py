"""MkDocs calls these functions while it builds the site."""

import json
import re
from pathlib import Path
from typing import Any


def on_files(files: Any, **_: Any) -> None:
    for file in list(files):
        if file.src_uri.startswith("man/") or file.src_uri == "meson.build":
            files.remove(file)


def on_page_markdown(markdown: str, **_: Any) -> str:
    """In a table, GitHub needs a backslash before a bar even in code. MkDocs would print it."""
    return re.sub(r"`[^`\n]*`", lambda code: code[0].replace(r"\|", "|"), markdown)


def on_post_build(config: Any, **_: Any) -> None:
    """A search should find each section once, and not again as a whole page."""
    path = Path(config["site_dir"], "search/search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"] if "#" in entry["location"]]
    for entry in index["docs"]:
        if re.fullmatch(r"\w+(\.\w+)+", entry["title"]):  # rank a key's definition above its mentions
            entry["text"] = f"{entry['title']}: {entry['text']}"
    path.write_text(json.dumps(index), encoding="utf-8")
