"""Run a command, and end everything that it has left running: reaper.py COMMAND [ARG ...]

Tests start servers in sessions of their own. Who is killed, or dies of what it tests, leaves them behind; they become
children of this process (PR_SET_CHILD_SUBREAPER), which lasts until they have ended. Its exit status is the command's.
SIGTERM and SIGHUP are what Ctrl-C is: everybody below gets SIGINT, and the tests have time to take down their hosts,
mounts and networks.
"""

import ctypes
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
CLEANING_S, STOPPING_S, KILLING_S = 30, 10, 10


def descendants(session=None):
    """Processes below this one that have not ended; @session: only those in it."""
    children, chosen = {}, set()
    # Path.glob() imports modules lazily, which fails if a second signal's handler interrupts that.
    for path in (Path("/proc", name, "stat") for name in os.listdir("/proc") if name.isdigit()):
        try:
            state, parent, _, sid = path.read_text(errors="replace").rpartition(")")[2].split()[:4]
        except OSError:  # ended meanwhile
            continue
        pid = int(path.parent.name)
        children.setdefault(int(parent), []).append(pid)
        if state != "Z" and session in (None, int(sid)):
            chosen.add(pid)
    found = [os.getpid()]
    for pid in found:
        found += children.get(pid, [])
    return [pid for pid in found[1:] if pid in chosen]


def send(number):
    for pid in descendants():
        try:
            os.kill(pid, number)
        except (ProcessLookupError, PermissionError):  # below sudo, which passes signals on
            pass


def bury():
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        pass


def wait_for_end(seconds, session=None):
    until = time.monotonic() + seconds
    while descendants(session) and time.monotonic() < until:
        time.sleep(0.02)
        bury()
    bury()


def main():
    ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    interrupts = []

    def interrupt(number, _):
        if number != signal.SIGINT:  # that one a terminal sends to everybody
            send(signal.SIGINT)
        interrupts.append(number)
        signal.alarm(2 * CLEANING_S)  # for a command that ignores SIGINT

    # The command does not inherit these: it hears SIGINT even where a shell has its background commands ignore it.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt)
    signal.signal(signal.SIGALRM, lambda *_: send(signal.SIGKILL))
    command = subprocess.Popen(sys.argv[1:])
    while True:  # others end, too, and are buried here
        pid, status = os.wait()
        if pid == command.pid:
            break
    if interrupts:
        wait_for_end(CLEANING_S, os.getsid(0))
    for number, seconds in ((signal.SIGTERM, STOPPING_S), (signal.SIGKILL, KILLING_S)):
        send(number)
        wait_for_end(seconds)
    status = os.waitstatus_to_exitcode(status)
    return status if status >= 0 else 128 - status


sys.exit(main())
