"""Compares JSON documents with released_members.txt, whose header describes its format. New members are allowed."""

from collections import defaultdict
from pathlib import Path

TYPES = {dict: "object", list: "array", str: "string", int: "integer", float: "real", bool: "boolean",
         type(None): "null"}


def walk(path, value):
    yield path, value
    if isinstance(value, dict):
        for name, member in value.items():
            yield from walk(f"{path}.{name}", member)
    elif isinstance(value, list):
        for item in value:
            yield from walk(f"{path}[]", item)


def differences(driver, state, documents):
    """@documents: every (kind, JSON) that @driver returned in @state."""
    values = defaultdict(list)
    for kind, document in documents:
        for path, value in walk(kind, document):
            values[path].append(value)
    lines = Path(__file__).with_suffix(".txt").read_text().splitlines()
    for path, types, *required in (line.split() for line in lines if line and not line.startswith("#")):
        parent, _, name = path.rpartition(".")
        if driver in required and any(name not in o for o in values[parent] if isinstance(o, dict)):
            yield f"the member {path} is missing"
        if f"{driver}@{state}" in required and not values[path]:
            yield f"no document has the member {path}"
        unexpected = {TYPES[type(value)] for value in values[path]} - set(types.split("|"))
        if unexpected and types != "any":
            yield f"the member {path} is {'|'.join(sorted(unexpected))} instead of {types}"
