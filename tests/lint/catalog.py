#!/usr/bin/env python3
"""The journal's catalog and the events are of one mind.

Every MESSAGE_ID that a program logs has an entry in units/stepdown.catalog, which says what to do, and a row in
docs/reference/log-events.md; every entry belongs to an event; the fields that an entry quotes (@BROKER@) are logged; and journalctl
takes the file. docs/reference has every event but those for debugging, and every metric.
"""
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
CATALOG = ROOT / "units" / "stepdown.catalog"
HEX = re.compile(r'"([0-9a-f]{32})"')
# Alone in its string: a message has blanks.
EVENT = re.compile(r'\bslog_(?!debug)\w+\(\s*"([a-z0-9]+(?:-[a-z0-9]+)+)",')
METRIC = re.compile(r'"(stepdown_[a-z0-9_]+)"')
FIELD = re.compile(r'SL_(?:STR|INT)\("([a-z0-9_]+)"')


def sources():
    for folder in ("broker", "sidecar"):
        for path in sorted((ROOT / folder).rglob("*.c")):
            yield path, path.read_text(encoding="utf-8")


def entries(text):
    """{id: body}"""
    parts = re.split(r"(?m)^-- ([0-9a-f]{32})$", text)
    return dict(zip(parts[1::2], parts[2::2]))


def compiled():
    """What journalctl makes of the file: {id: text}, or None where it cannot be asked."""
    if not shutil.which("journalctl"):
        return None
    with tempfile.TemporaryDirectory() as root:
        folder = Path(root, "usr/lib/systemd/catalog")
        folder.mkdir(parents=True)
        shutil.copy(CATALOG, folder)
        r = subprocess.run(["journalctl", f"--root={root}", "--update-catalog"], capture_output=True, text=True)
        if r.returncode != 0 or r.stderr:
            return {"error": r.stderr}
        return entries(subprocess.run(["journalctl", f"--root={root}", "--dump-catalog"], capture_output=True, text=True).stdout)


def findings():
    catalog = entries(CATALOG.read_text(encoding="utf-8"))
    documented = (ROOT / "docs/reference/log-events.md").read_text(encoding="utf-8")
    metrics = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
    logged, fields = {}, {"ERROR"}
    for path, text in sources():
        logged.update({i: path.relative_to(ROOT) for i in HEX.findall(text)})
        fields |= {f.upper() for f in FIELD.findall(text)}
    for path, text in sources():
        for name in set(EVENT.findall(text)) - {"stepdown-broker", "stepdown-sidecar"}:
            if f"`{name}`" not in documented:
                yield f"{path.relative_to(ROOT)}: the event {name} is not in docs/reference/log-events.md"
        for name in set(METRIC.findall(text)):
            if not re.search(rf"`{name}\b", metrics):
                yield f"{path.relative_to(ROOT)}: the metric {name} is not in docs/reference/metrics.md"
    for i, path in logged.items():
        if i not in catalog:
            yield f"{path}: MESSAGE_ID {i} has no entry in units/stepdown.catalog"
        if i not in documented:
            yield f"{path}: MESSAGE_ID {i} is not in docs/reference/log-events.md"
    for i, body in catalog.items():
        if i not in logged:
            yield f"units/stepdown.catalog: nothing logs {i}"
        for name in set(re.findall(r"@([A-Z0-9_]+)@", body)) - fields:
            yield f"units/stepdown.catalog: {i} quotes @{name}@, which nothing logs"
    read = compiled()
    if read is not None and set(read) != set(catalog):
        yield f"units/stepdown.catalog: journalctl reads {len(read)} of {len(catalog)} entries: {read.get('error', '')}"


found = list(findings())
print("\n".join(found))
sys.exit(1 if found else 0)
