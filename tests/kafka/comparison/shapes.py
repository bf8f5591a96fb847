"""The rows of the table: the ways in which a systemd unit runs Kafka. @TIMEOUT@ is the operator's stop timeout."""

from dataclasses import dataclass, field

LOG = "/var/lib/kafka/log"  # of the JVM and of the unit's own commands
PROPERTIES = "/etc/kafka/server.properties"
UNIT = "/etc/systemd/system/kafka.service"
INIT = "/etc/init.d/kafka"
START = f"/opt/bin/kafka-server-start.sh {PROPERTIES}"
DAEMON = f"/opt/bin/kafka-server-start.sh -daemon {PROPERTIES}"
AS_KAFKA = "setpriv --reuid=kafka --regid=kafka --clear-groups"

SCRIPTS = {
    "note": f'echo "ran: $*" >>{LOG}',
    "kafka-server-start.sh": f"""
if [ "$1" = -daemon ]; then
    "$0" "$2" </dev/null &
    exit 0
fi
set -f
exec @JAVA@ kafka.Kafka "$1" >>{LOG} 2>&1""",
    # As Kafka's script does, it fails if there is no JVM, and does not wait.
    "kafka-server-stop.sh": """
/opt/bin/note kafka-server-stop.sh
pids=$(pgrep -f ' kafka[.]Kafka ') || exit 1
kill $pids""",
    # With an argument, it kills the JVM after so many seconds.
    "stop-and-wait": """
/opt/bin/note stop-and-wait
pid=$(pgrep -f ' kafka[.]Kafka ') || exit 0
kill $pid
timeout --foreground "${1:-0}" tail -s 0.2 --pid=$pid -f /dev/null || kill -KILL $pid
exec tail -s 0.2 --pid=$pid -f /dev/null""",
    # A fake of a container engine: the JVM gets a PID namespace, and runs outside the unit that has requested it.
    "engine": f"""
while read -r _; do
    unshare --pid --fork --mount-proc {AS_KAFKA} {START} </dev/null &
done <>/run/engine""",
}

COMMON = """TimeoutStopSec=@TIMEOUT@
ExecStopPost=/opt/bin/note ExecStopPost $SERVICE_RESULT $EXIT_CODE $EXIT_STATUS
"""
INIT_SCRIPT = f"""#!/bin/sh
### BEGIN INIT INFO
# Provides: kafka
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
case $1 in
start) {AS_KAFKA} {DAEMON} ;;
stop) /opt/bin/stop-and-wait $((@TIMEOUT@ - 4)) ;;
esac
"""
ENGINE = "[Service]\nExecStartPre=mkfifo /run/engine\nExecStart=/opt/bin/engine\nExecStopPost=rm /run/engine\n"
SANDBOX = ("ProtectSystem=strict", "ReadWritePaths=/var/lib/kafka", "ProtectHome=yes", "PrivateTmp=yes",
           "PrivateDevices=yes", "NoNewPrivileges=yes", "CapabilityBoundingSet=", "ProtectProc=invisible",
           "ProtectControlGroups=yes", "ProtectKernelTunables=yes", "RestrictNamespaces=yes", "UMask=0077",
           "RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6", "SystemCallFilter=@system-service")


@dataclass
class Shape:
    files: dict  # the first is the unit or its drop-in, and ends in [Service]
    protect: list = field(default_factory=list)  # the arguments that `stepdown protect` needs
    hook_works: bool = True  # otherwise the doctor must report the sandbox
    shows_reads: bool = True  # the kernel tells the sidecar how much the JVM has read


def unit(*service, needs="network.target"):
    head = f"[Unit]\nWants={needs}\nAfter={needs}\nStartLimitIntervalSec=0\n[Service]\n"
    return {UNIT: head + "".join(f"{line}\n" for line in service) + COMMON}


SHAPES = {
    "simple": Shape(unit("User=kafka", f"ExecStart={START}", "Restart=on-failure")),
    "forking": Shape(unit("Type=forking", "User=kafka", f"ExecStart={DAEMON}",
                          "ExecStop=/opt/bin/kafka-server-stop.sh")),
    "wrapper": Shape(unit("User=kafka", f"ExecStart=/bin/sh -c '{START} >/var/lib/kafka/out 2>&1; exit $$?'",
                          "Restart=on-abnormal")),
    "kill_process": Shape(unit("User=kafka", f"ExecStart={START}", "KillMode=process", "SuccessExitStatus=143",
                               "ExecStop=/opt/bin/note deregister %N", "ExecStop=/opt/bin/stop-and-wait")),
    "kill_mixed": Shape(unit("User=kafka", f"ExecStart={START}", "KillMode=mixed", "KillSignal=SIGHUP",
                             "Restart=always", "ExecStop=-/bin/sh -c '/opt/bin/note \"as $$(id -un)\"; exit 1'",
                             "ExecStop=+/bin/sh -c '/opt/bin/note \\\n    \"as $$(id -un)\"'")),
    "init_script": Shape({f"{UNIT}.d/timeout.conf": "[Service]\n" + COMMON, INIT: INIT_SCRIPT}),
    "root": Shape(unit(f"ExecStart={START}", "SuccessExitStatus=143", "ExecStop=/opt/bin/kafka-server-stop.sh"),
                  shows_reads=False),
    "hardened": Shape(unit("User=kafka", f"ExecStart={START}", "Restart=on-failure", "SuccessExitStatus=143",
                           *SANDBOX)),
    "engine": Shape(unit("Type=oneshot", "RemainAfterExit=yes", "ExecStart=/bin/sh -c 'echo >/run/engine'",
                         "ExecStop=/bin/sh -c '/opt/bin/stop-and-wait $$((@TIMEOUT@ - 4))'", needs="engine.service")
                    | {"/etc/systemd/system/engine.service": ENGINE}, ["kafka", "--properties", PROPERTIES],
                    shows_reads=False),
}

# Sandbox settings that let the JVM run, but can stop a hook, and whether the hook still works.
SETTINGS = {
    "no_pidfd": ("SystemCallFilter=~pidfd_open pidfd_send_signal", True),  # as @system-service before systemd 244
    "killing_filter": ("SystemCallFilter=~eventfd2 epoll_ctl", False),
    "failing_filter": ("SystemCallFilter=~eventfd2 epoll_ctl\nSystemCallErrorNumber=EPERM", False),
    "no_unix_sockets": ("RestrictAddressFamilies=~AF_UNIX", False),
    "hidden_hook": ("InaccessiblePaths=/usr/libexec/stepdown", False),
    "hidden_configuration": ("InaccessiblePaths=-/etc/stepdown", False),
    "hidden_bus": ("InaccessiblePaths=/run/dbus", False),
    "hidden_notify_socket": ("InaccessiblePaths=/run/systemd/notify", False),
    "empty_run": ("TemporaryFileSystem=/run", False),
    "covered_program": ("BindReadOnlyPaths=/dev/null:/usr/bin/stepdown", False),
    "no_exec": ("NoExecPaths=/usr/bin/stepdown", False),
    "other_program": ("Environment=STEPDOWN=/bin/false", False),
    "read_only": ("ReadOnlyPaths=-/var/lib/stepdown", True),
    "hidden_processes": ("ProtectProc=invisible\nProcSubset=pid", True),
    "private_users": ("PrivateUsers=yes", True),
}
SANDBOXES = {name: Shape(unit("User=kafka", f"ExecStart={START}", "SuccessExitStatus=143", setting), hook_works=works)
             for name, (setting, works) in SETTINGS.items()}
