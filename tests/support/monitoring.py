"""docs/monitoring taken apart: which series its alert rules and its dashboard ask for, and which of them a text of /metrics has."""

import json
import re
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parent.parent.parent
ALERTS = ROOT / "docs" / "monitoring" / "alerts.yaml"
GATE_ALERTS = ROOT / "manifests" / "helm" / "stepdown-gate" / "alerts.yaml"
DASHBOARD = ROOT / "docs" / "monitoring" / "dashboard.json"
OF_PROMETHEUS = {"up"}  # the one series that is not a program's
TARGET_LABELS = {"job", "instance"}  # Prometheus adds them
GROUPING = re.compile(r"\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)")
SERIES = re.compile(r"\b([a-z_][a-z0-9_]*)\b(?!\s*\()(?:\{([^}]*)\})?")
MATCHER = re.compile(r'(\w+)\s*(=~|=)\s*"([^"]*)"')
OPERATORS = {"and", "or", "unless", "bool", "offset"}


def rules(path=ALERTS):
    return [r for g in yaml.safe_load(path.read_text(encoding="utf-8"))["groups"] for r in g["rules"]]


def dashboard():
    return json.loads(DASHBOARD.read_text(encoding="utf-8"))


def dashboard_expressions():
    d = dashboard()
    variables = [v["query"]["query"] for v in d["templating"]["list"] if v["type"] == "query"]
    return [t["expr"] for p in d["panels"] for t in p.get("targets", [])] + [
        re.fullmatch(r"label_values\((.*), \w+\)", q)[1] for q in variables
    ]


def series(expression):
    """[(name, {label: values})] of a PromQL expression."""
    found = []
    for name, matchers in SERIES.findall(re.sub(r"\[[^]]*\]", "", GROUPING.sub("", expression))):
        if name not in OPERATORS:
            labels = {label: value.split("|") for label, _, value in MATCHER.findall(matchers) if label not in TARGET_LABELS}
            found.append((name, labels))
    return found


def wanted():
    """All that the two files ask of the programs."""
    found = [s for e in [r["expr"] for r in rules()] + dashboard_expressions() for s in series(e)]
    return [s for s in found if s[0] not in OF_PROMETHEUS]


def exported_by(program):
    """{name: is it a histogram?} of the metrics in the sources of "broker" or "sidecar"."""
    text = "".join(p.read_text(encoding="utf-8") for p in sorted((ROOT / program).rglob("*.c")))
    names = dict.fromkeys(re.findall(r'"(stepdown_[a-z_]+)"', text), False)
    histograms = re.findall(r'METRIC_(?:T_)?HISTOGRAM\b[^"]*"(stepdown_[a-z_]+)"', text)
    return {**names, **dict.fromkeys(histograms, True)}


def is_exported(name, metrics):
    base = re.sub(r"_(bucket|sum|count)$", "", name)
    return metrics.get(name) is False or (base != name and metrics.get(base) is True)


# These have series only while a fault lasts, or a group or a TLS listener exists; the tests of those check them.
TRANSIENT = {"stepdown_controller_partition_waiting", "stepdown_group_lag", "stepdown_group_members", "stepdown_protected",
             "stepdown_drain_forecast_seconds", "stepdown_tls_certificate_expiry_timestamp_seconds"}


def missing(program, text):
    """What the two files ask of this program and its /metrics does not have."""
    lines, metrics = text.splitlines(), exported_by(program)
    return sorted({
        f"{name} {label}={value}"
        for name, labels in wanted() if is_exported(name, metrics) and name not in TRANSIENT
        for label, values in (labels or {"": [""]}).items()
        for value in values
        if not any(re.match(name + r"[ {]", line) and (not label or f'{label}="{value}"' in line) for line in lines)
    })
