"""Unit shapes by events on real systemd, each with and without `stepdown protect`."""

from comparison.clusters import RealKafka, StandIns
from comparison.events import EVENTS
from comparison.shapes import SANDBOXES, SHAPES
from comparison.table import TableCase

TIER = "monthly"
WITH_KAFKA = {
    "simple": ["stray_sigterm", "reload_and_hang"],
    "forking": ["edited_unit", "reload"],
    "wrapper": ["restart", "freeze"],
    "kill_process": ["hang_and_reload", "overridden_unit"],
    "kill_mixed": ["reexec", "safe_restart"],
    "init_script": ["crash", "turns"],
    "root": ["rotated_secret", "early_secret_and_reboot"],
    "hardened": ["reboot", "early_secret"],
    "engine": ["stop", "hang", "killed_hook"],
}


class StandIn(TableCase):
    def test_every_cell(self):
        # Each row begins at another column. That spreads the load, and varies what precedes an event.
        events = list(EVENTS)
        self.compare(StandIns, {shape: events[2 * n:] + events[:2 * n] for n, shape in enumerate(SHAPES)})

    def test_a_host_whose_unit_changes_its_user(self):
        def one_pair(directory, build, _rows):
            return StandIns(directory, build, 1)

        self.compare(one_pair, {"simple": ["stop"], "root": ["stop"], "hardened": ["stop"]})

    def test_every_sandbox_setting(self):
        def two_pairs(directory, build, _rows):
            return StandIns(directory, build, 2)

        self.compare(two_pairs, {name: ["stop"] for name in SANDBOXES})


class Kafka(TableCase):
    def test_every_row_and_every_column(self):
        self.assertCountEqual(WITH_KAFKA, SHAPES)
        self.assertCountEqual(sum(WITH_KAFKA.values(), []), EVENTS)
        self.compare(RealKafka, WITH_KAFKA)
