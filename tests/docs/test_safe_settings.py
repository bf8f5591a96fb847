"""Every documented way to install the broker gives the settings of the production checklist."""

import re
import unittest

import yaml

from pages import sources

TOPICS = ("default.replication.factor", "min.insync.replicas", "auto.create.topics.enable")
# Their defaults are safe, so a file that set one would only hide a change of the default.
DEFAULTED = ("zookeeper.session.timeout.ms", "deadline.policy", "shutdown.detect", "drain.slot.leaders.wait")


def load(name):
    return yaml.safe_load(sources()[name])


class SafeSettings(unittest.TestCase):
    def assert_recommended(self, broker, sidecar=()):
        page = sources()["docs/operating/checklist.md"]
        recommended = yaml.safe_load("\n".join(re.findall(r"`([a-z.]+: \w+)`", page)))
        self.assertEqual({key: broker.get(key) for key in TOPICS}, {key: recommended[key] for key in TOPICS})
        self.assertEqual({*broker, *sidecar} & set(DEFAULTED), set())

    def test_the_example_files(self):
        self.assert_recommended(load("units/examples/broker.yaml"), load("units/examples/sidecar.yaml"))

    def test_the_man_pages(self):
        self.assert_recommended(*(
            yaml.safe_load(re.search(r"(?s)\.SH EXAMPLE\n\.nf\n(.*?)\.fi", sources()[f"docs/man/{page}.yaml.5"])[1])
            for page in ("stepdown-broker", "stepdown-sidecar")))

    def test_the_installation_guide(self):
        files = re.findall(r"(?s)cat >/\S+ <<END\n(.*?)END", sources()["docs/operating/hosts-by-hand.md"])
        self.assert_recommended(*map(yaml.safe_load, files))

    def test_the_playbook(self):
        variables = load("units/ansible/roles/stepdown_cluster/vars/main.yml")
        self.assert_recommended(variables["stepdown_broker_defaults"], variables["stepdown_sidecar_defaults"])

    def test_the_chart(self):
        self.assert_recommended(load("manifests/helm/stepdown/values.yaml")["config"])

    def test_the_overlays(self):
        self.assert_recommended(load("manifests/base/broker.yaml"), load("manifests/base/sidecar.yaml"))
