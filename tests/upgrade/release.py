"""Builds the programs of released commits from the git history, and caches them in build-release/."""

import fcntl
import subprocess

import cluster as c

LAST = "04b92b01c62b977d3c669dd7350e45e552bf5edf"  # release 0.8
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
