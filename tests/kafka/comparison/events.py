"""The columns of the table. Each function runs on both twins, and begins with a node that is in sync."""

import contextlib
import time

from .clusters import login
from .shapes import PROPERTIES, UNIT
from .twin import PROMPT_S

EVENTS = {}
# docs/reference/causes.md allows about a minute if the cluster's state is unknown, which never counts as safe.
UNKNOWN_S = 60 + 2 * PROMPT_S


def event(function):
    EVENTS[function.__name__] = function
    return function


def begin_unsafe(host, command, long=False, meanwhile=None, promised=True, within=PROMPT_S):
    """If the doctor calls the host protected, the stop must wait until it is safe. Without @promised, the doctor may
    deny that, and then the stop must at least not be held up while it is safe. A @long wait outlasts the unit's
    timeout, and so does one in which the script @meanwhile runs."""
    if host.promises_to_wait(promised):
        host.set_safe(False)
        host.begin(command)
        host.expect_wait()
        if long or meanwhile:
            host.expect_wait(seconds=host.cluster.timeout_s)
        if meanwhile:
            # A single reload can be harmless by luck, if one of the hook's messages arrives during it.
            for _ in range(3):
                host.sh(meanwhile)
                host.expect_wait(seconds=1.3)
            host.expect_wait()
        host.set_safe(True)
    else:
        host.sh(meanwhile or "true")
        host.begin(command)
    host.expect_progress(within)


@event
def stop(host, after_wait=None, **options):
    begin_unsafe(host, "stop kafka", **options)
    if after_wait:
        host.sh(after_wait)
    host.finish(starts=False)
    seen = host.outcome[-1]
    host.require(seen["signals"] and seen["clean"], f"Kafka did not shut down gracefully: {seen}")


@event
def restart(host, **options):
    begin_unsafe(host, "restart kafka", **options)
    host.finish(starts=True)


@event
def safe_restart(host):
    host.begin("restart kafka")
    host.expect_progress()
    host.finish(starts=True)


@event
def turns(host):
    """The stop is safe, but another node is about to restart."""
    if host.promises_to_wait():
        host.cluster.drain_peer(host.i, "--wait", "--restart", "--before-stop", "--deadline", "2min")
        host.begin("restart kafka")
        host.expect_wait("drain slot")
        host.cluster.drain_peer(host.i, "--undo")
    else:
        host.begin("restart kafka")
    host.expect_progress()
    host.finish(starts=True)


def boot_again(host):
    host.cluster.hosts("boot", f"h{host.i}")
    host.job.wait()  # its status says only whether the reboot has killed systemctl
    host.await_start()
    host.settle()
    host.observe()


@event
def reboot(host):
    begin_unsafe(host, "reboot")
    boot_again(host)


def die(host, signal):
    """A dead JVM never waits, neither for systemd's restart nor for the operator's."""
    jvm, main = host.jvm(), host.show("MainPID")
    host.set_safe(False)
    host.sh(f"kill -{signal} {jvm}")
    host.wait("the JVM is dead", lambda: host.jvm() != jvm)
    died = time.monotonic()
    supervised = main["MainPID"] != "0"
    if supervised:
        host.wait("systemd has noticed", lambda: host.show("MainPID") != main)
    host.settle()
    host.require(time.monotonic() - died < PROMPT_S, "the unit was held up after the JVM had died")
    restarted = supervised and host.show("ActiveState")["ActiveState"] == "active"
    if restarted:
        host.await_start()
    host.observe()
    if not restarted:
        host.begin("restart kafka")
        host.wait("there is a new JVM", host.jvm, PROMPT_S)
        host.finish(starts=True)
    host.set_safe(True)


@event
def crash(host):
    die(host, "KILL")


@event
def stray_sigterm(host):
    die(host, "TERM")


@event
def hang(host, **options):
    """The JVM does not exit after SIGTERM."""
    host.write("/var/lib/kafka/hang", "")
    stop(host, **options)
    host.timings.append(time.monotonic() - host.began)
    host.path("/var/lib/kafka/hang").unlink()


@event
def freeze(host):
    """The JVM is unresponsive before the stop, so the restart is the cure although a peer is down."""
    host.set_safe(False)
    host.sh(f"kill -STOP {host.jvm()}")
    host.begin("restart kafka")
    if host.protected and not host.shape.shows_reads:
        # Silence alone is no proof, so the stop waits until a controller can fence the node.
        host.expect_wait("--force", seconds=60)
        host.set_safe(True)
    host.expect_progress(UNKNOWN_S)
    host.finish(starts=True)
    host.set_safe(True)


@event
def reload(host):
    restart(host, meanwhile="systemctl daemon-reload")


@event
def reexec(host):
    # systemd disconnects every systemctl that is waiting for a job.
    begin_unsafe(host, "restart --no-block kafka", meanwhile="systemctl daemon-reexec")
    host.finish(starts=True)


@event
def reload_and_hang(host):
    """Whatever has carried the wait over the reload must not outlast it."""
    hang(host, meanwhile="systemctl daemon-reload")


@event
def hang_and_reload(host):
    """A reload after the wait must not count the wait against the timeout of Kafka or of a stop command."""
    hang(host, long=True, after_wait="systemctl daemon-reload")


@event
def killed_hook(host):
    """The operator's last way out of a wait leaves an ordinary stop."""
    waits = host.promises_to_wait()
    host.set_safe(False)
    host.begin("stop kafka")
    if waits:
        host.expect_wait()
        host.sh("systemctl kill --kill-who=control kafka")
    host.expect_progress()
    host.finish(starts=False)
    host.set_safe(True)


def stop_with_file(host, name, text, **options):
    """Configuration management writes a file and later reverts it. It does not repeat `stepdown protect`."""
    host.write(name, text)
    host.sh("systemctl daemon-reload")
    stop(host, **options)
    host.require("ran: edited" in host.outcome[-1]["commands"], "the new stop command did not run")
    host.path(name).unlink()
    if name in host.shape.files:
        host.write(name, host.shape.files[name])
    host.sh("systemctl daemon-reload")


@event
def edited_unit(host):
    name, text = next(iter(host.shape.files.items()))
    stop_with_file(host, name, text.replace("[Service]\n", "[Service]\nExecStop=/opt/bin/note edited\n"))


@event
def overridden_unit(host):
    """The drop-in sorts after Stepdown's, and clears the list of stop commands."""
    text = "[Service]\nExecStop=\nExecStop=/opt/bin/note edited\nExecStop=/opt/bin/stop-and-wait\n"
    stop_with_file(host, f"{UNIT}.d/zz-site.conf", text, promised=False)


@contextlib.contextmanager
def logging_in_as(host, user):
    path = host.path(PROPERTIES)
    before = path.read_text()
    path.write_text(before.replace(login("first"), login(user)))
    yield
    path.write_text(before)


@event
def rotated_secret(host):
    with logging_in_as(host, "second"):
        restart(host)


@event
def early_secret(host):
    """The cluster still rejects the new secret. The sidecar keeps its previous login, whatever the doctor says."""
    with logging_in_as(host, "third"):
        host.promises_to_wait(required=False)
        host.set_safe(False)
        host.begin("stop kafka")
        if host.protected:
            host.expect_wait()
        host.set_safe(True)
        host.expect_progress()
        host.finish(starts=False)


@event
def early_secret_and_reboot(host):
    """A reboot stops the sidecar, and with it the previous login."""
    with logging_in_as(host, "third"):
        begin_unsafe(host, "reboot", promised=False, within=UNKNOWN_S)
    boot_again(host)
