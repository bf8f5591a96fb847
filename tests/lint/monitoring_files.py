#!/usr/bin/env python3
"""The alert rules and the dashboard of docs/monitoring ask for what the programs export, and load.

    monitoring_files.py              what can be told from the files
    monitoring_files.py --promtool   Prometheus' own opinion: skipped (status 77) where promtool is not installed
"""
import collections
import itertools
import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))
import monitoring as m  # noqa: E402

RULE_TESTS = Path(__file__).with_name("alerts_test.yaml")


def anchors(path):
    """Of its headings, as GitHub makes them."""
    text = re.sub(r"(?ms)^```.*?^```", "", path.read_text(encoding="utf-8"))
    headings = re.findall(r"(?m)^#+ (.*)$", text)
    return {re.sub(r"[^\w\- ]", "", h.lower()).replace(" ", "-") for h in headings}


class Files(unittest.TestCase):
    def test_what_is_asked_for_is_exported(self):
        metrics = {**m.exported_by("broker"), **m.exported_by("sidecar")}
        exporter = (m.ROOT / "manifests/helm/stepdown/scripts/export-zookeeper").read_text()
        metrics |= dict.fromkeys(re.findall(r"stepdown_[a-z_]+", exporter), False)
        self.assertGreater(len(metrics), 30)
        of_gate = [s for r in m.rules(m.GATE_ALERTS) for s in m.series(r["expr"]) if s[0] not in m.OF_PROMETHEUS]
        self.assertEqual([name for name, _ in m.wanted() + of_gate if not m.is_exported(name, metrics)], [])

    def test_an_alert_says_how_bad_it_is_and_what_to_do(self):
        rules = m.rules() + m.rules(m.GATE_ALERTS)
        self.assertEqual([n for n, k in collections.Counter(r["alert"] for r in rules).items() if k > 1], [])
        for r in rules:
            with self.subTest(alert=r["alert"]):
                self.assertIn(r["labels"]["severity"], ("critical", "warning"))
                self.assertEqual(set(r["annotations"]), {"summary", "description", "runbook"})
                file, anchor = r["annotations"]["runbook"].split("#")
                self.assertIn(anchor, anchors(m.ROOT / file))

    def test_grafana_finds_what_it_needs(self):
        d = m.dashboard()
        self.assertGreaterEqual(d["schemaVersion"], 36, "older ones name data sources in another way")
        self.assertTrue(d["title"] and d["uid"])
        self.assertIsNone(d["id"], "it is the number of one Grafana")
        variables = {v["name"]: v["type"] for v in d["templating"]["list"]}
        self.assertEqual(variables["datasource"], "datasource")
        ids = [p["id"] for p in d["panels"]]
        self.assertEqual(len(ids), len(set(ids)))
        for p in d["panels"]:
            if p["type"] == "row":
                continue
            with self.subTest(panel=p["title"]):
                refs = [t["refId"] for t in p["targets"]]
                self.assertTrue(refs and len(refs) == len(set(refs)))
                for x in [p, *p["targets"]]:
                    self.assertEqual(x["datasource"], {"type": "prometheus", "uid": "${datasource}"})
        used = set(re.findall(r"\$\{?(\w+)", json.dumps(d))) - {"__rate_interval", "__all"}
        self.assertEqual(used, set(variables))

    def test_panels_lie_side_by_side(self):
        places = [(p["title"], p["gridPos"]) for p in m.dashboard()["panels"]]
        for title, g in places:
            self.assertLessEqual(g["x"] + g["w"], 24, title)
        for (one, a), (other, b) in itertools.combinations(places, 2):
            apart = a["x"] + a["w"] <= b["x"] or b["x"] + b["w"] <= a["x"] or a["y"] + a["h"] <= b["y"] or b["y"] + b["h"] <= a["y"]
            self.assertTrue(apart, f"{one} and {other}")


def promtool():
    if not shutil.which("promtool"):
        print("promtool is not installed (Debian's package prometheus has it): skipped")
        return 77
    with tempfile.TemporaryDirectory() as folder:
        # It knows no dashboards; their expressions are checked as rules.
        rules = [{"record": f"panel:{i}", "expr": e.replace("$__rate_interval", "5m")} for i, e in enumerate(m.dashboard_expressions())]
        panels = Path(folder, "panels.json")
        panels.write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}), encoding="utf-8")
        return max(
            subprocess.run(["promtool", *command], check=False).returncode
            for command in (["check", "rules", m.ALERTS, m.GATE_ALERTS, panels], ["test", "rules", RULE_TESTS])
        )


if __name__ == "__main__":
    if sys.argv[1:] == ["--promtool"]:
        sys.exit(promtool())
    unittest.main()
