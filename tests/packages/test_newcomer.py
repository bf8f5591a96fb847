"""On a bare Debian with micromamba, root or a sudoer clones the current commit and runs the README's two commands."""

import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import cluster as c
import roots

TIER = "monthly"
# Unlike a container or a chroot, this root can boot the test hosts, as a real machine can.
ENTER = """
mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
mount -t tmpfs tmpfs dev/shm
mount -t tmpfs -o mode=755 tmpfs run
pivot_root . mnt
umount --lazy /mnt
"$@"
"""
ADD_USER = """
useradd --create-home --shell /bin/bash newcomer
echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d  # the network is this machine's, so start no service
chmod +x /usr/sbin/policy-rc.d
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/unsafe-io
"""


def run_in(root: Path, user: str, script: str) -> str:
    """In a login shell. Prints and returns the output."""
    r = subprocess.run(["unshare", "--mount", "--pid", "--kill-child", "bash", "-ec", ENTER, root,
                        "su", "--login", user, "--command", f"set -e; {script}"],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                       check=False)
    print(f"{user}$ {script}\n{r.stdout}", flush=True)
    r.check_returncode()
    return r.stdout


def create_root(root: Path, release: int) -> None:
    subprocess.run(["debootstrap", "--variant=minbase", "--include=ca-certificates,sudo,git", roots.SUITES[release],
                    root], check=True)
    roots.add_micromamba(root)
    shutil.copy("/etc/hosts", root / "etc")
    run_in(root, "root", ADD_USER)


class Debian12(unittest.TestCase):
    release, shell_settings = 12, "umask 077; export LC_ALL=C TERM=dumb"
    user = "newcomer"

    def test_both_commands_pass(self) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-root-"))) / "root"
        create_root(root, self.release)
        subprocess.run(["git", "-C", c.ROOT, "bundle", "create", "--quiet", root / "srv/stepdown", "HEAD"], check=True)
        run_in(root, self.user, f"{self.shell_settings}; git clone --quiet /srv/stepdown")

        demo, check = (run_in(root, self.user, f"{self.shell_settings}; cd stepdown; time {command}")
                       for command in ("./demo", "./check"))

        self.assertRegex(demo, r"(?m)^demo: acked=[1-9]\d* lost=0 ")
        self.assertRegex(check, r"(?m)^[1-9]\d* passed, 0 failed$")
        self.assertEqual(re.findall(r"(?m)^skipped: .*", check), [])
        self.assertNotRegex((root / "var/lib/dpkg/status").read_text(),
                            r"(?m)^Package: (krb5-kdc|etcd-server|clang-tidy-22|shellcheck|maven)")


class Debian13(Debian12):
    release, shell_settings = 13, "umask 002; export LC_ALL=C.UTF-8 TERM=xterm-256color COLUMNS=40"


class RootOnDebian13(Debian12):
    release, shell_settings, user = 13, "umask 027; unset TERM", "root"
