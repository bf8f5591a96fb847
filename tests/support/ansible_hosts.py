"""Connects real Ansible to the test hosts."""

import os

from host_cluster import HOSTS

# Ansible's own ssh plugin runs this instead of ssh, whose last arguments are the host and the command. With $BREAKS,
# the host is unreachable once it has the drain slot.
SSH = f"""#!/bin/bash
host=${{@: -2:1}}
! {HOSTS} is-off --dir "$HOSTS_DIR" "$host" || exit 255
[ -z "$BREAKS" ] || ! {HOSTS} exec --dir "$HOSTS_DIR" "$host" stepdown drain --status </dev/null |
    grep -Eq '^(Cleared|Drained)' || exit 255
{HOSTS} exec --dir "$HOSTS_DIR" "$host" env -i PATH=/usr/sbin:/usr/bin HOME=/root sh -c "${{@: -1}}"
status=$?
exit $((status > 128 ? 255 : status))
"""


def environment(directory):
    """@directory has the hosts, and the unpacked package in `control`."""
    (directory / "ssh").write_text(SSH)
    (directory / "ssh").chmod(0o755)
    return os.environ | {
        "HOSTS_DIR": str(directory / "hosts"), "ANSIBLE_HOME": str(directory / "home"),
        "ANSIBLE_ROLES_PATH": str(directory / "control/usr/share/ansible/roles"), "ANSIBLE_PIPELINING": "1",
        "ANSIBLE_SSH_EXECUTABLE": str(directory / "ssh"), "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
        "ANSIBLE_SSH_ARGS": "-C", "ANSIBLE_DISPLAY_SKIPPED_HOSTS": "0", "ANSIBLE_NOCOLOR": "1"}
