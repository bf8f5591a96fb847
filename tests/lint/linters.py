"""Run a linter on every source file that legacy_files.txt does not exempt.

    linters.py ruff|mypy|shellcheck|eslint|perlcritic
"""

import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LEGACY = ROOT / "tests/lint/legacy_files.txt"


def language(path):
    if path.suffix:
        return {".c": "c", ".h": "c", ".py": "python", ".sh": "shell", ".js": "javascript"}.get(path.suffix)
    shebangs = {"python": rb"#!.*python", "shell": rb"#!.*\b(ba|da)?sh\b", "perl": rb"#!.*perl"}
    return next((name for name, pattern in shebangs.items() if re.match(pattern, path.read_bytes())), None)


def sources(wanted):
    legacy = {line for line in LEGACY.read_text().splitlines() if not line.startswith("#")}
    if missing := sorted(name for name in legacy if not (ROOT / name).exists()):
        sys.exit(f"{LEGACY} lists files that do not exist; rename or remove these entries: {', '.join(missing)}")
    paths = [*ROOT.iterdir(), *ROOT.glob(".ci/*")]
    paths += [p for top in paths if top.is_dir() and not top.name.startswith((".", "build")) for p in top.rglob("*")]
    return sorted({str(p.relative_to(ROOT)) for p in paths if p.is_file() and language(p) == wanted} - legacy)


def ruff():
    command = [sys.executable, "-m", "ruff", "check", "--no-cache", "--output-format", "concise"]
    return subprocess.call([*command, *sources("python")], cwd=ROOT)


def mypy():
    files = [name for name in sources("python") if not name.startswith("tests/")]
    command = [sys.executable, "-m", "mypy", "--strict", "--scripts-are-modules", "--cache-dir=/dev/null"]
    return subprocess.call([*command, *files], cwd=ROOT) if files else 0


def shellcheck():
    files = sources("shell")
    return subprocess.call(["shellcheck", "--severity=style", "--external-sources", *files], cwd=ROOT) if files else 0


def eslint():
    command = ["eslint", "--no-eslintrc", "--config", "tests/lint/eslint.yaml", *sources("javascript")]
    # Only Debian's own Node.js searches this directory by default.
    return subprocess.call(command, cwd=ROOT, env=os.environ | {"NODE_PATH": "/usr/share/nodejs"})


def perlcritic():
    return subprocess.call(["perlcritic", "--stern", "--quiet", *sources("perl")], cwd=ROOT)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["ruff"]:
            sys.exit(ruff())
        case ["mypy"]:
            sys.exit(mypy())
        case ["shellcheck"]:
            sys.exit(shellcheck())
        case ["eslint"]:
            sys.exit(eslint())
        case ["perlcritic"]:
            sys.exit(perlcritic())
        case _:
            sys.exit(__doc__)
