"""Remembers checks that passed, under a key made of everything that could change their result.

The cache is outside the tree and its keys contain no path of the tree, so every clone on a machine shares it.
"""

import functools
import hashlib
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

KEEP_S = 30 * 24 * 3600


def directory():
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "stepdown/passed"


def digest(parts):
    """@parts: strings, and Paths, which stand for their contents."""
    total = hashlib.sha256()
    for part in parts:
        total.update(hashlib.sha256(part.read_bytes() if isinstance(part, Path) else part.encode()).digest())
    return total.hexdigest()


def libraries(program):
    listing = subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout
    return [Path(name) for name in re.findall(r"=> (/\S+)", listing)]


@functools.cache
def tool(name, version_option="--version"):
    """Identifies a program on PATH. The libraries count because a security update keeps the version number."""
    path = shutil.which(name)
    if not path:
        raise FileNotFoundError(f"{name} is not installed: run tests/support/setup packages")
    version = subprocess.check_output([path, version_option], text=True)
    stamps = [f"{file.name} {file.stat().st_size} {file.stat().st_mtime_ns}" for file in libraries(path)]
    return digest([version, Path(path), *stamps])


def lookup(key):
    """The number of tests that passed with these inputs, or 0."""
    entry = directory() / key
    try:
        os.utime(entry)
        return int(entry.read_text())
    except (OSError, ValueError):  # missing, or another run is writing it
        return 0


def store(key, passed):
    directory().mkdir(parents=True, exist_ok=True)
    (directory() / key).write_text(str(passed))


def prune():
    for entry in directory().glob("*"):
        try:
            if entry.stat().st_mtime < time.time() - KEEP_S:
                entry.unlink()
        except FileNotFoundError:  # another run pruned it
            pass
