"""A chart renders the same with `helm install`, `helm upgrade` and `helm template`, apart from generated secrets."""

import re
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml


def objects(text: str) -> dict[tuple[str, str], Any]:
    """By kind and name, without the webhooks' certificates and tokens."""
    text = re.sub(r"(caBundle: |/v1/admissions/)\S+", r"\1generated", text)
    found = {(d["kind"], d["metadata"]["name"]): d for d in yaml.safe_load_all(text) if d}
    for (kind, _), document in found.items():
        if kind == "Secret":
            document["data"] = sorted(document.get("data", ()))
    return found


def assert_same_as_template(case: unittest.TestCase, helm: Callable[..., str], release: str, chart: Path,
                            directory: Path) -> None:
    """Compares the release's latest revision, including its hooks. @helm runs Helm, and returns its output."""
    values = directory / "installed-values.json"
    values.write_text(helm("get", "values", release, "--output=json"))
    installed = objects(helm("get", "manifest", release) + helm("get", "hooks", release))
    rendered = objects(helm("template", release, chart, "--values", values))
    case.assertCountEqual(installed, rendered)
    for name, document in rendered.items():
        case.assertEqual(installed[name], document, name)
