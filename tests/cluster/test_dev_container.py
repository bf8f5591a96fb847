"""`stepdown dev` as the development image runs it. Namespaces with the image's marker file stand in for the
container, and TCP proxies for the mapped ports. tests/kubernetes/test_real_dev_image.py runs the image itself."""

import re
import shlex
import unittest

import yaml

import cluster as c
from rigs.dev_case import DevCase

PAGE = (c.ROOT / "docs/operating/container.md").read_text()
PROLOGUE = """
    mkdir -p marker/stepdown
    touch marker/stepdown/dev-image
    mount -t overlay overlay -o ro,lowerdir=marker:/etc /etc
    trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
    started() { until grep 'is running' container.log; do kill -0 "$container"; sleep 0.1; done; }
"""
PROXY = """
import signal
from tcp_proxy import Proxy
print(",".join(Proxy(lambda port=port: f"127.0.0.1:{port}").address for port in (9092, 9093, 9094)), flush=True)
signal.pause()
"""


class Container(DevCase):
    def test_the_manuals_start_script_keeps_random_ports_through_a_roll(self):
        [command] = re.findall(r'withCommand\("-c", "(.*)"\)', PAGE)
        [script] = re.findall(r'String script = "(.*)";', PAGE)
        out = self.isolated(f"""{PROLOGUE}
            sh -c {shlex.quote(command.replace("/tmp/", "./"))} >container.log &
            container=$!
            PYTHONPATH={shlex.quote(str(c.SUPPORT))} python3 -Bc {shlex.quote(PROXY)} >mapped &
            until [ -s mapped ]; do sleep 0.1; done
            mapped=$(cat mapped)
            printf {shlex.quote(script)} "$mapped" >start.sh
            started
            stepdown topics create orders --partitions 3 --bootstrap-server "$mapped"
            for step in env roll "restart --broker 2" up; do
                stepdown dev $step
                echo "advertised $(kcat -b "$mapped" -L | grep -oP 'broker . at \\K\\S+' | sort | paste -sd,)"
                echo "$step" | kcat -b "$mapped" -P -t orders
            done
            STEPDOWN_DEV_ADVERTISED=127.0.0.1:1 stepdown dev up 2>&1
            kill "$container"
            wait "$container"

            rm container.log
            stepdown dev up --foreground >container.log &
            container=$!
            started
            echo "$(kcat -b 127.0.0.1:9092 -C -t orders -c 4 -q | wc -l) records"
            kill "$container"
            wait "$container" """)
        mapped = (self.folder / "mapped").read_text().strip().split(",")
        self.assertEqual(re.findall(r"(?m)^advertised (.*)", out), [",".join(sorted(mapped))] * 4)
        self.assertRegex(out, f"(?s)ignoring STEPDOWN_DEV_ADVERTISED.*running at {mapped[0]} for the host")
        self.assertRegex(out, "The cluster is running at 127.0.0.1:9092 for the host.*\n4 records")

    def test_a_variable_that_the_image_chooses_is_rejected(self):
        out = self.isolated(f"{PROLOGUE}\nSTEPDOWN_LISTENERS=x stepdown dev up --foreground 2>&1 || echo failed")
        self.assertRegex(out, "remove STEPDOWN_LISTENERS.*\nfailed")

    def test_the_compose_example_names_the_image_that_the_manual_builds(self):
        services = yaml.safe_load((c.ROOT / "manifests/compose/compose.yaml").read_text())["services"]
        self.assertEqual({service["image"] for service in services.values()},
                         set(re.findall(r"build .*--target dev .*-t (\S+)", PAGE)))


if __name__ == "__main__":
    unittest.main()
