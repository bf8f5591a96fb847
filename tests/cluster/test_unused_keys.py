"""The sidecar accepts a key that has no effect with its kind of broker, and warns about it."""

import json
import re
import subprocess
import unittest

import cluster as c


def sidecar(*args: str) -> subprocess.CompletedProcess[str]:
    command = [str(c.find_build() / "sidecar/stepdown-sidecar"), "--config", "/dev/null", *args]
    return subprocess.run(command, env={}, capture_output=True, text=True, timeout=60, check=True)


def warnings(kind: str, *settings: str) -> dict[str, str]:
    result = sidecar("--check-config", *(f"--set={s}" for s in (f"broker.kind={kind}", *settings)))
    return {json.loads(line)["key"]: line for line in result.stderr.splitlines() if "config-key-unused" in line}


def documented_as(prefix: str) -> dict[str, str]:
    """The keys whose help starts with the prefix, each with a setting of its default value."""
    rows = re.findall(rf"(?m)^(\S+) \(.*default ([^,)]+).*\n +{prefix}", sidecar("--help-config").stdout)
    return {key: f"{key}={value.replace('empty', '')}" for key, value in rows}


class UnusedKeys(unittest.TestCase):
    def test_the_warning_names_the_brokers_key(self) -> None:
        found = warnings("stepdown", "drain.slot.settle=2min", "drain.deadline=1min")
        self.assertEqual(list(found), ["drain.slot.settle"])
        self.assertIn("set drain.slot.settle.ms in broker.yaml", found["drain.slot.settle"])

    def test_kafkas_keys_warn_beside_other_brokers(self) -> None:
        keys = documented_as("Kafka only:")
        del keys["gate.selector"]  # an error there
        self.assertEqual(warnings("kafka", *keys.values()), {})
        for kind in ("stepdown", "redpanda"):
            self.assertCountEqual(warnings(kind, *keys.values()), keys)

    def test_the_admin_api_warns_only_beside_kafka(self) -> None:
        settings = ("admin.endpoints=http://127.0.0.1:1", "admin.request.timeout=9s")
        self.assertEqual(list(warnings("kafka", *settings)), ["admin.endpoints"])
        self.assertEqual(warnings("stepdown", *settings), {})

    def test_the_stand_alone_gates_keys_warn_in_a_sidecar(self) -> None:
        keys = documented_as("Stand-alone gate:")
        self.assertIn("gate.mode", keys)
        self.assertCountEqual(warnings("kafka", *keys.values()), keys)


if __name__ == "__main__":
    unittest.main()
