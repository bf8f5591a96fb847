"""Builds the programs of released commits from the git history, and caches them in build-release/."""

import fcntl
import subprocess

import cluster as c

FIRST = "3438131946b10cf85a19d0e570b04ff6479c8ea1"  # has neither consumer groups nor transactions
SECOND = "45a997c61b135800c4e0e32f275ff1986cfe635e"
THIRD = "4f6f6c5f83b18330b487862288f1e39f30a80878"  # format version 3
FOURTH = "7eaedc9dce18e124fb517c2c79013e942508a25a"  # format version 4
FIFTH = "50c0886baca34033d539048019925e793855a63a"  # format version 5
SIXTH = "201389ed816d2b52e4299a3201e093bcdec94e07"  # format version 6
SEVENTH = "1e0c0c237c7b86fd427185aee42f23675d7b1fc0"  # format version 7
EIGHTH = "5efc8057e936bcff534ab46caddafc801a7752c8"  # format version 8
LAST = "04b92b01c62b977d3c669dd7350e45e552bf5edf"  # release 0.8
COMMITS = (FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH)
CCACHE = (c.SUPPORT / "setup", "ccache")


class NoHistoryError(Exception):
    pass


def run(*command, data=b""):
    r = subprocess.run(command, input=data, capture_output=True, check=False)
    if r.returncode != 0:
        output = (r.stdout + r.stderr).decode(errors="replace")
        raise c.ClusterError(f"{' '.join(map(str, command))} failed: {output[-3000:]}")
    return r.stdout


def archive(commit):
    try:
        return run("git", "-C", c.ROOT, "archive", commit)
    except (c.ClusterError, FileNotFoundError) as e:
        raise NoHistoryError(f"cannot read commit {commit[:7]}; use a full git clone ({str(e).strip()})") from e


def build(commit):
    """Returns the build directory. Raises NoHistoryError in a shallow clone or an unpacked archive."""
    source = c.ROOT / "build-release" / commit[:7]
    directory = source / "build"
    source.mkdir(parents=True, exist_ok=True)
    with open(source / ".lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "build.ninja").exists():
            run("tar", "-x", "-C", source, data=archive(commit))
            run(*CCACHE, "meson", "setup", directory, source, "--prefix=/usr", "-Dtests=false", "-Dwerror=false",
                "-Doptimization=0", "-Ddebug=false")
        run(*CCACHE, "ninja", "-C", directory)
    return directory
