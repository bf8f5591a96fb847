"""What a program inherits after each way in which Stepdown changes from root to another user."""

import ctypes
import errno
import os
import platform
import subprocess
import unittest

import cluster as c

ADD_KEY, KEYCTL = {"x86_64": (248, 250), "aarch64": (217, 219)}[platform.machine()]
JOIN_SESSION_KEYRING, READ, SESSION_KEYRING = 1, 11, -3
PLAIN_CHANGE = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


@unittest.skipUnless(os.geteuid() == 0, "changing the user needs root")
class Inheritance(unittest.TestCase):
    def assert_exits(self, status, program, launcher=(), keyctl="allow"):
        for way in ("command", "hook", "child"):
            with self.subTest(way=way, keyctl=keyctl):
                command = [*launcher, c.find_build() / "tests/support/drop_privilege", way, keyctl, *program]
                self.assertEqual(subprocess.call(command, timeout=60), status)

    def test_it_cannot_read_a_key_of_roots_session(self):
        libc = ctypes.CDLL(None)
        if libc.syscall(KEYCTL, JOIN_SESSION_KEYRING, None) < 0:
            self.skipTest("keyrings are not available")
        key = libc.syscall(ADD_KEY, b"user", b"stepdown-test", b"x", ctypes.c_size_t(1), SESSION_KEYRING)
        reader = ["/usr/bin/python3", "-Ic", "from ctypes import *; "
                  f"CDLL(None, use_errno=True).syscall({KEYCTL}, {READ}, {key}, None, None); exit(get_errno())"]
        self.assertEqual(subprocess.call([*PLAIN_CHANGE, *reader]), 0, "a change of the IDs alone keeps the key")
        self.assert_exits(errno.EACCES, reader)

    def test_it_has_no_capability_whatever_the_secure_bits(self):
        finder = ["/bin/grep", "-Eq", "^Cap(Inh|Prm|Eff|Amb):.*[1-9a-f]", "/proc/self/status"]
        for more in ([], ["--ambient-caps=+kill", "--securebits=+no_setuid_fixup"]):
            self.assert_exits(1, finder, launcher=["setpriv", "--inh-caps=+kill", *more])

    def test_a_sandbox_without_keyctl_does_not_prevent_the_change(self):
        for keyctl in ("reject", "kill"):
            self.assert_exits(0, ["/bin/sh", "-c", "test $(id -u) = 65534"], keyctl=keyctl)
