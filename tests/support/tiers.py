"""When a test runs: for every commit, before each release, or monthly. A tier includes the earlier ones.

A file sets TIER, or has the tier "commit". @tier(...) changes it for one class or method of that file, but not for
their subclasses. The runner reads these declarations without importing the file, whose dependencies may be missing.
"""

import ast
import functools
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

TIERS = ("commit", "release", "monthly")
T = TypeVar("T")


def tier(_name: str) -> Callable[[T], T]:
    return lambda test: test


def decorated(node: ast.Module | ast.ClassDef, prefix: str = "") -> Iterator[tuple[str, str]]:
    for child in node.body:
        if isinstance(child, (ast.ClassDef, ast.FunctionDef)):
            for call in child.decorator_list:
                if isinstance(call, ast.Call) and ast.unparse(call.func) == "tier":
                    yield prefix + child.name, ast.literal_eval(call.args[0])
        if isinstance(child, ast.ClassDef):
            yield from decorated(child, f"{child.name}.")


@functools.cache
def declared(path: Path) -> dict[str, str]:
    """By Class or Class.method, and by "" for the file. Raises ValueError for an unknown tier."""
    text = path.read_text()
    module = ast.parse(text if "TIER" in text or "@tier" in text else "")
    found = {"": "commit"} | dict(decorated(module))
    for node in module.body:
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "TIER":
            found[""] = ast.literal_eval(node.value)
    if unknown := set(found.values()) - set(TIERS):
        raise ValueError(f"{path} declares the tier {unknown.pop()!r}; use one of {', '.join(TIERS)}")
    return found


def tier_of(path: Path, name: str) -> str:
    """@name is a Class or a Class.method."""
    found = declared(path)
    return found.get(name) or found.get(name.partition(".")[0]) or found[""]
