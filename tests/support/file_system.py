#!/usr/bin/env python3
"""Runs a command with TMPDIR on a new file system in a file. It needs root."""

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

KINDS = ("ext4", "xfs")
SIZE = 64 << 30  # the file is sparse


@contextlib.contextmanager
def mounted(kind, parent="/var/tmp"):
    """Yields the root of a new file system. Its device bypasses the page cache of the file below it."""
    with tempfile.TemporaryDirectory(prefix="stepdown-fs-", dir=parent) as directory, contextlib.ExitStack() as undo:
        image, root = Path(directory, "image"), Path(directory, "root")
        os.chmod(directory, 0o755)
        root.mkdir()
        image.touch()
        os.truncate(image, SIZE)
        device = subprocess.check_output(["losetup", "--find", "--show", "--direct-io=on", image], text=True).strip()
        undo.callback(subprocess.run, ["losetup", "--detach", device], check=False)
        subprocess.run([f"mkfs.{kind}", "-q", device], check=True)
        subprocess.run(["mount", device, root], check=True)
        undo.callback(subprocess.run, ["umount", root], check=True)
        root.chmod(0o1777)
        yield root


def main():
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("kind", choices=KINDS)
    p.add_argument("command", nargs=argparse.REMAINDER)
    args = p.parse_args()
    with mounted(args.kind) as root:
        return subprocess.run(args.command, env=os.environ | {"TMPDIR": str(root)}, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
