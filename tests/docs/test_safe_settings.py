"""Every documented way to install the broker gives the settings of the production checklist."""

import re
import unittest

import yaml

from pages import sources

TIMEOUT = "zookeeper.session.timeout.ms"
TOPICS = ("default.replication.factor", "min.insync.replicas", "auto.create.topics.enable")
STOPS = ("deadline.policy", "shutdown.detect")


def load(name):
    return yaml.safe_load(sources()[name])


class SafeSettings(unittest.TestCase):
    def assert_recommended(self, settings, *keys):
        page = sources()["docs/operating/production.md"]
        recommended = yaml.safe_load("\n".join(re.findall(r"`([a-z.]+: \w+)`", page)))
        self.assertEqual({key: settings.get(key) for key in keys}, {key: recommended[key] for key in keys})

    def test_the_example_files(self):
        self.assert_recommended(load("units/examples/broker.yaml"), TIMEOUT, *TOPICS)
        self.assert_recommended(load("units/examples/sidecar.yaml"), *STOPS)

    def test_the_man_pages(self):
        for page, keys in (("docs/man/stepdown-broker.yaml.5", (TIMEOUT, *TOPICS)),
                           ("docs/man/stepdown-sidecar.yaml.5", STOPS)):
            example = re.search(r"(?s)\.SH EXAMPLE\n\.nf\n(.*?)\.fi", sources()[page])[1]
            self.assert_recommended(yaml.safe_load(example), *keys)

    def test_the_installation_guide(self):
        broker, sidecar = re.findall(r"(?s)cat >/\S+ <<END\n(.*?)END", sources()["docs/operating/production.md"])
        self.assert_recommended(yaml.safe_load(broker), TIMEOUT, *TOPICS)
        self.assert_recommended(yaml.safe_load(sidecar), *STOPS)

    def test_the_chart(self):
        """Only an installation sets the timeout, which tests/kubernetes/test_real_upgrades.py checks."""
        self.assert_recommended(load("manifests/helm/stepdown/values.yaml")["config"], *TOPICS)

    def test_the_overlays_with_the_production_component(self):
        patch = load("manifests/components/production/kustomization.yaml")["patches"][0]
        (broker,) = yaml.safe_load(patch["patch"])["spec"]["template"]["spec"]["containers"]
        env = {variable["name"]: variable.get("value") for variable in broker["env"]}
        timeout = {TIMEOUT: int(env["STEPDOWN_ZOOKEEPER_SESSION_TIMEOUT_MS"])}
        self.assert_recommended(load("manifests/base/broker.yaml") | timeout, TIMEOUT, *TOPICS)
