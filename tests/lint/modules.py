"""The table of docs/internals/architecture.md.

    modules.py BUILD_DIR    check that no object file uses a symbol of a module that is listed below its own

lint.py checks the includes. They alone would miss an upward call through a header that a lower module declares.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/internals/architecture.md"


def read_table():
    names, allowed = {}, {}
    for name, paths, includes in re.findall(r"^\| ([\w-]+) \| (`.*`) \|.*\|(.*)\|$", PAGE.read_text(), re.M):
        edges = set(re.findall(r"[\w-]+", includes))
        if upward := edges - set(allowed):
            sys.exit(f"{PAGE}: {name} includes {', '.join(sorted(upward))}, which must be listed above it")
        allowed[name] = edges | {"base"}
        names.update(dict.fromkeys(re.findall(r"`(.*?)`", paths), name))
    return names, allowed


NAMES, MAY_INCLUDE = read_table()


def module_of(path):
    """None for a folder that the table lacks."""
    return "tests" if path.startswith("tests/") else NAMES.get(path) or NAMES.get(path.rpartition("/")[0])


def upward_references(build):
    order, owners, uses = list(MAY_INCLUDE), {}, []
    objects = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = (build / entry["file"]).resolve()
        generated = path.is_relative_to(build.resolve())
        source = str(path.relative_to(build.resolve() if generated else ROOT))
        if module_of(source) in order:
            objects[f"{entry['output']}:"] = source, order.index(module_of(source))
    command = ["nm", "-gPA", *(name.removesuffix(":") for name in objects)]
    for line in subprocess.check_output(command, cwd=build, text=True).splitlines() if objects else []:
        name, symbol, kind, *_ = line.split()
        source, rank = objects[name]
        if kind == "U":
            uses.append((source, rank, symbol))
        else:  # the broker and the sidecar may each define the same name
            owners[symbol] = min(rank, owners.get(symbol, rank))
    if not uses:
        sys.exit(f"{build} has no object files of the listed modules")
    return [f"{source} uses {symbol} of {order[owners[symbol]]}" for source, rank, symbol in uses
            if owners.get(symbol, 0) > rank]


if __name__ == "__main__":
    sys.exit("\n".join(upward_references(Path(sys.argv[1]))) or 0)
