"""A sample of test_comparison_tables.py that is short enough for every run."""

from comparison.clusters import RealKafka, StandIns
from comparison.table import TableCase


class StandIn(TableCase):
    def test_protect_changes_only_when_a_stop_begins(self):
        self.compare(StandIns, {"simple": ["reload_and_hang"], "forking": ["edited_unit", "killed_hook"],
                                "init_script": ["crash", "reboot"]})


class Kafka(TableCase):
    def test_protect_changes_only_when_a_stop_begins(self):
        self.compare(RealKafka, {"forking": ["stop"]})
