"""A chart renders the same with `helm install`, `helm upgrade` and `helm template`, apart from generated secrets
and the hooks that only Helm can run."""

import json
import re
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

# What `helm template` requires for the brokers' chart.
OWN_GATE = {"secretName": "stepdown-gate", "caBundle": "any", "token": "t" * 24}


def objects(text: str) -> dict[tuple[str, str], Any]:
    """By kind and name, without the webhooks' certificates and tokens."""
    text = re.sub(r"(caBundle: |/v1/admissions/|/v1/evictions/)[^\s,}]+", r"\1generated", text)
    found = {(d["kind"], d["metadata"]["name"]): d for d in yaml.safe_load_all(text) if d}
    for (kind, _), document in found.items():
        if kind == "Secret":
            document["data"] = sorted(document.get("data", ()))
    return found


def without_helms_own(installed: dict[tuple[str, str], Any]) -> dict[tuple[str, str], Any]:
    """Only Helm can run the brokers' hooks before an upgrade and a deletion, and replace a finished roll."""
    kept = {name: document for name, document in installed.items()
            if (document["metadata"].get("annotations") or {}).get("helm.sh/hook") not in ("pre-upgrade", "pre-delete")}
    for (kind, _), document in kept.items():
        if kind == "Job":
            del document["spec"]["ttlSecondsAfterFinished"]
    return kept


def assert_same_as_template(case: unittest.TestCase, helm: Callable[..., str], release: str, chart: Path,
                            directory: Path) -> None:
    """Compares the release's latest revision and its hooks. The brokers' chart needs OWN_GATE, so there it is an
    upgrade that adds only those values. @helm runs Helm, and returns its output."""
    values = directory / "installed-values.json"
    values.write_text(helm("get", "values", release, "--output=json"))
    if release == "stepdown":
        values.write_text(json.dumps({"evictionGate": OWN_GATE} | json.loads(values.read_text())))
        upgrade = json.loads(helm("upgrade", release, chart, "--values", values, "--dry-run=server", "--output=json"))
        installed = without_helms_own(objects("\n---\n".join(x["manifest"] for x in (upgrade, *upgrade["hooks"]))))
    else:
        installed = objects(helm("get", "manifest", release) + helm("get", "hooks", release))
    rendered = objects(helm("template", release, chart, "--values", values))
    case.assertCountEqual(installed, rendered)
    for name, document in rendered.items():
        case.assertEqual(installed[name], document, name)
