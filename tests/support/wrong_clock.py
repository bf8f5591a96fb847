"""Gives a process a real-time clock of its own, with Debian's libfaketime. Its monotonic clocks stay right."""

from pathlib import Path


def environment(file):
    """The variables for a process that reads its clock's offset from @file every second."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if not library:
        raise FileNotFoundError("libfaketime is missing: run tests/support/setup packages")
    return {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(file), "FAKETIME_CACHE_DURATION": "1",
            "DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1",
            # Otherwise libfaketime makes pthread_cond_timedwait() on the monotonic clock time out immediately.
            "FAKETIME_FORCE_MONOTONIC_FIX": "0"}


def set_offset(file, seconds):
    draft = file.with_suffix(".new")
    draft.write_text(f"{seconds:+}\n")
    draft.replace(file)


def clean_up_after(pid):
    """libfaketime leaves its shared memory behind unless the process returns from main()."""
    for name in ("faketime_shm", "sem.faketime_sem"):
        Path(f"/dev/shm/{name}_{pid}").unlink(missing_ok=True)
