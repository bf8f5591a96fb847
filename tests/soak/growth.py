"""Decides whether a figure of a long run still grows."""

from samples import slope_per_minute

MAX_HOURLY_GROWTH = {"heap_kb": 512, "anon_kb": 2048, "fds": 5, "threads": 1, "znodes": 5}
MAX_PEAK = {
    # Sidecars trim __stepdown from 320 to 256 records. Void records may exceed that.
    "slot_records": 340,
    "slot_kb": 340 * 12,
    # Open segments rise and fall by up to 20 with each pass of retention, which would drown a trend.
    "broker segments": 100,
    # It rises in steps of megabytes that malloc keeps. The heap in use shows a leak.
    "broker anon_kb": 64 * 1024,
}


def hourly_growth(points):
    """Of the second half of [(seconds, value)], because the caches fill during the first."""
    return 60 * slope_per_minute(points[len(points) // 2:])


def grows(name, points):
    if name in MAX_PEAK:
        return max(value for _, value in points) > MAX_PEAK[name]
    return hourly_growth(points) > MAX_HOURLY_GROWTH[name.split()[-1]]
