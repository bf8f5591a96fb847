"""Evicting files from the page cache, and measuring how much of them is there."""

import ctypes
import mmap
import os


def evict(paths):
    for path in paths:
        with open(path, "rb") as f:
            os.fsync(f)
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cached_bytes(paths):
    mincore, total = ctypes.CDLL(None, use_errno=True).mincore, 0
    for path in (p for p in paths if p.stat().st_size > 0):
        with open(path, "rb") as f, mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
            pages = ctypes.create_string_buffer(-(-len(mapped) // mmap.PAGESIZE))
            if mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), ctypes.c_size_t(len(mapped)), pages) < 0:
                raise OSError(ctypes.get_errno(), f"mincore failed for {path}")
            total += pages.raw.count(1) * mmap.PAGESIZE
    return total


def bytes_read(pid):
    """What the process has read from disks so far."""
    with open(f"/proc/{pid}/io", encoding="ascii") as counters:
        return int(counters.read().split("\nread_bytes:")[1].split()[0])
