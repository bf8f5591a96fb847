"""Compares JSON documents with released_members.txt, whose header describes its format. New members are allowed.

To record the members of a release, run the driver contract several times on its commit, with STEPDOWN_DOCUMENTS naming
a file. Then run `released_members.py FILE COMMIT`. It only adds, so a released member stays in the list.
"""

import json
import os
import sys
from collections import defaultdict
from pathlib import Path

TYPES = {dict: "object", list: "array", str: "string", int: "integer", float: "real", bool: "boolean",
         type(None): "null"}
LIST = Path(__file__).with_suffix(".txt")
HEADER = """\
# The members of the JSON documents up to commit {}, as the states of driver_contract.py produce them. They are
# released, so none may disappear or change its type.
#
# Columns: DOCUMENT.MEMBER, its types, and where it is required. DRIVER: in every such object of that driver.
# DRIVER@STATE: in at least one document of that state. The type is "any" if these states only produce null.
"""


def walk(path, value):
    yield path, value
    if isinstance(value, dict):
        for name, member in value.items():
            yield from walk(f"{path}.{name}", member)
    elif isinstance(value, list):
        for item in value:
            yield from walk(f"{path}[]", item)


def values_by_path(documents):
    values = defaultdict(list)
    for kind, document in documents:
        for path, value in walk(kind, document):
            values[path].append(value)
    return values


def rows():
    return [line.split() for line in LIST.read_text().splitlines() if line and not line.startswith("#")]


def differences(driver, state, documents):
    """@documents: every (kind, JSON) that @driver returned in @state."""
    if file := os.environ.get("STEPDOWN_DOCUMENTS"):
        with open(file, "a") as f:
            f.write(json.dumps([driver, state, documents]) + "\n")
    values = values_by_path(documents)
    for path, types, *required in rows():
        parent, _, name = path.rpartition(".")
        if driver in required and any(name not in o for o in values[parent] if isinstance(o, dict)):
            yield f"the member {path} is missing"
        if f"{driver}@{state}" in required and not values[path]:
            yield f"no document has the member {path}"
        unexpected = {TYPES[type(value)] for value in values[path]} - set(types.split("|"))
        if unexpected and types != "any":
            yield f"the member {path} is {'|'.join(sorted(unexpected))} instead of {types}"


def requirement(path, driver, runs):
    """What held in all @runs of @driver, each of which is (state, values by path). None if nothing did."""
    parent, _, name = path.rpartition(".")
    if path.endswith("[]") or not any(values.get(path) for _, values in runs):
        return None
    if all(name in o for _, values in runs for o in values.get(parent, ()) if isinstance(o, dict)):
        return driver
    lacking = {state for state, values in runs if not values.get(path)}
    states = sorted({state for state, _ in runs} - lacking)
    return f"{driver}@{states[0]}" if states else None


def record(file, commit):
    runs, seen = defaultdict(list), defaultdict(set)
    for driver, state, documents in map(json.loads, Path(file).read_text().splitlines()):
        values = values_by_path(documents)
        runs[driver].append((state, values))
        for path in values:
            seen[path] |= {TYPES[type(value)] for value in values[path]}
    members = {path: (types, required) for path, types, *required in rows()}
    for path in (path for path in seen if "." in path):
        types, required = members.get(path, ("any", []))
        if types == "any" and seen[path] != {"null"}:
            types = "|".join(sorted(seen[path] | ({"null"} if path in members else set())))
        known = {word.partition("@")[0] for word in required}
        added = [requirement(path, driver, runs[driver]) for driver in sorted(runs.keys() - known)]
        members[path] = types, required + [word for word in added if word]
    text, kind = HEADER.format(commit), None
    for path, (types, required) in sorted(members.items()):
        text += "\n" * (kind != (kind := path.partition(".")[0]))
        text += f"{path:54} {types:13} {' '.join(required)}".rstrip() + "\n"
    LIST.write_text(text)


if __name__ == "__main__":
    record(*sys.argv[1:])
