#!/usr/bin/env python3
"""What ./check leaves running: nothing."""

import os
import signal
import subprocess
import sys
import unittest
from pathlib import Path

REAPER = [sys.executable, str(Path(__file__).with_name("reaper.py"))]


class Reaper(unittest.TestCase):
    def start(self, script):
        """Its first line of output is the id of a process that would outlast it."""
        p = subprocess.Popen([*REAPER, "bash", "-c", script], stdout=subprocess.PIPE, text=True)
        self.addCleanup(p.communicate)
        return p, int(p.stdout.readline())

    def assert_ended(self, pid):
        with self.assertRaises(ProcessLookupError):
            os.kill(pid, 0)

    def test_a_server_in_a_session_of_its_own_ends_with_the_command(self):
        p, server = self.start("setsid sleep 1000 & echo $!; exit 7")
        self.assertEqual(p.wait(), 7)
        self.assert_ended(server)

    def test_who_is_interrupted_cleans_up_first(self):
        p, server = self.start("trap 'sleep 0.3; echo cleaned; exit 3' INT; setsid sleep 1000 & echo $!; wait")
        p.send_signal(signal.SIGTERM)
        self.assertEqual((p.stdout.read(), p.wait()), ("cleaned\n", 3))
        self.assert_ended(server)


unittest.main()
