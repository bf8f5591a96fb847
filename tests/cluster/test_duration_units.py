"""A duration needs a unit, unless the key's name has one. A choice may be in any letter case."""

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


def rejected(result):
    found = re.findall(r"(?m)^[\w -]+: (.*): '(\S+)' is '\d+', which has no unit; write \d+s", result.stderr)
    return {key: origin for origin, key in found}


class DurationUnits(unittest.TestCase):
    def test_the_error_names_the_key_and_its_origin(self):
        text = "drain.deadline: 20\nexit.delay: 0\nsettle.timeout: 20ms\n"
        r = run(*SIDECAR, "--set", "poll.interval=5", text=text, env={"STEPDOWN_SIDECAR_DRAIN_RESERVE": "9"})
        self.assertEqual(r.returncode, 78, r.stderr)
        found = rejected(r)
        self.assertRegex(found.pop("drain.deadline"), r"\.yaml:1$")
        self.assertEqual(
            found, {"poll.interval": "--set", "drain.reserve": "environment variable STEPDOWN_SIDECAR_DRAIN_RESERVE"}
        )

    def test_every_duration_of_the_sidecar_needs_one(self):
        keys = re.findall(r"(?m)^(\S+) \(duration", run(*SIDECAR, "--help").stdout)
        self.assertIn("retry.backoff.min", keys)
        self.assertEqual(set(rejected(run(*SIDECAR, text="".join(f"{k}: 2000\n" for k in keys)))), set(keys))

    def test_the_command_line_rejects_it_too(self):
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
        self.assertEqual(list(rejected(r)), ["drain.deadline"])

    def test_letter_case_in_a_choice_does_not_matter(self):
        r = run(*SIDECAR, text="deadline.policy: Block\nunsafe.policy: WAIT\n")
        self.assertEqual(r.returncode, 0, r.stderr)

    def test_an_admin_address_that_other_hosts_cannot_reach_is_rejected(self):
        text = "broker.id: 1\nzookeeper.connect: zk:2181\nlisteners: PLAINTEXT://192.0.2.1:9092\n"
        r = run("broker/stepdown-broker", "--check-config", text=text)
        self.assertEqual(r.returncode, 64)
        self.assertIn("brokers on other hosts cannot reach", r.stderr)
        for fix in ("admin.listener: :9644\n", "admin.advertised: 127.0.0.1:9644\n"):
            r = run("broker/stepdown-broker", "--check-config", text=text + fix)
            self.assertEqual(r.returncode, 0, r.stderr)

    def test_a_unit_in_the_key_is_enough(self):
        r = run(
            "broker/stepdown-broker",
            "--check-config",
            text="broker.id: 1\nzookeeper.connect: zk:2181\nlog.roll.ms: 20\n",
        )
        self.assertEqual((r.returncode, rejected(r)), (0, {}), r.stderr)

    def test_a_key_that_takes_no_unit_says_so(self):
        r = run("broker/stepdown-broker", "--check-config",
                text="broker.id: 1\nzookeeper.connect: zk:2181\nlog.retention.ms: 7d\n")
        self.assertEqual(r.returncode, 64)
        self.assertIn("milliseconds, without a unit", r.stderr)


if __name__ == "__main__":
    unittest.main()
