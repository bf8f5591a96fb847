"""A duration without a unit stays valid, and gets a warning unless the key's name has the unit."""

import json
import re
import subprocess
import tempfile
import unittest

import cluster as c

SIDECAR = ("sidecar/stepdown-sidecar", "--check-config")


def run(program, *args, text="", env=None):
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as config:
        config.write(text)
        config.flush()
        command = [c.find_build() / program, *args, "--config", config.name]
        return subprocess.run(command, env=env or {}, capture_output=True, text=True, timeout=60, check=False)


def warnings(result):
    events = [json.loads(line) for line in result.stderr.splitlines() if "duration-without-unit" in line]
    return {e["key"]: e["origin"] for e in events}


class DurationUnits(unittest.TestCase):
    def test_the_warning_names_the_key_and_its_origin(self):
        text = "drain.deadline: 20\nexit.delay: 0\nsettle.timeout: 20ms\n"
        r = run(*SIDECAR, "--set", "poll.interval=5", text=text, env={"STEPDOWN_SIDECAR_DRAIN_RESERVE": "9"})
        self.assertEqual(r.returncode, 0, r.stderr)
        found = warnings(r)
        self.assertRegex(found.pop("drain.deadline"), r"\.yaml:1$")
        self.assertEqual(
            found, {"poll.interval": "--set", "drain.reserve": "environment variable STEPDOWN_SIDECAR_DRAIN_RESERVE"}
        )

    def test_every_duration_of_the_sidecar_warns(self):
        keys = re.findall(r"(?m)^(\S+) \(duration", run(*SIDECAR, "--help").stdout)
        self.assertIn("retry.backoff.min", keys)
        self.assertEqual(set(warnings(run(*SIDECAR, text="".join(f"{k}: 2000\n" for k in keys)))), set(keys))

    def test_the_command_line_warns(self):
        unused = f"http://127.0.0.1:{c.free_port()}"
        r = run(
            "sidecar/cli/stepdown",
            "check",
            "1",
            "--endpoints",
            unused,
            "--timeout",
            "100ms",
            text="drain.deadline: 20\n",
        )
        self.assertEqual(list(warnings(r)), ["drain.deadline"])

    def test_a_unit_in_the_key_is_enough(self):
        r = run(
            "broker/stepdown-broker",
            "--check-config",
            text="broker.id: 1\nzookeeper.connect: zk:2181\nlog.roll.ms: 20\n",
        )
        self.assertEqual((r.returncode, warnings(r)), (0, {}), r.stderr)

    def test_a_key_that_takes_no_unit_says_so(self):
        r = run("broker/stepdown-broker", "--check-config",
                text="broker.id: 1\nzookeeper.connect: zk:2181\nlog.retention.ms: 7d\n")
        self.assertEqual(r.returncode, 64)
        self.assertIn("milliseconds, without a unit", r.stderr)


if __name__ == "__main__":
    unittest.main()
