"""What the result of a reusable job depends on. Each function returns parts for result_cache.digest()."""

import json
import os
import subprocess
import tempfile
from pathlib import Path

import result_cache


def files(root, *patterns):
    paths = sorted(path for pattern in patterns for path in root.glob(pattern) if path.is_file())
    return [part for path in paths for part in (str(path.relative_to(root)), path)]


def settings(prefix):
    return [f"{name}={value}" for name, value in sorted(os.environ.items()) if name.startswith(prefix)]


def models(root):
    """The checker that Spin generates is compiled with gcc."""
    tools = [result_cache.tool("spin", "-V"), result_cache.tool("gcc")]
    return [*files(root, "tests/model/*", "tests/runner/run_unittest.py"), *tools, *settings("STEPDOWN_MODEL")]


def machine_code(program):
    """Debug information, and the build ID that covers it, name the directory of the build."""
    with tempfile.NamedTemporaryFile() as stripped:
        subprocess.run(["objcopy", "--strip-all", "--remove-section=.note.gnu.build-id", program, stripped.name],
                       check=True)
        return result_cache.digest([Path(stripped.name)])


def simulators(root, directory):
    """A linked program reflects its sources, headers, flags and compiler, and contains only the code that it uses."""
    parts = [*settings("STEPDOWN_SIM"), *files(root, "tests/support/*.supp")]
    for test in json.loads((root / directory / "meson-info/intro-tests.json").read_text()):
        if any(suite.endswith(":sim") for suite in test["suite"]):
            program, *arguments = test["cmd"]
            parts += [json.dumps([test["name"], arguments, test["env"]]), machine_code(program)]
            parts += result_cache.libraries(program)
    return parts
