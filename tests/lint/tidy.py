"""Run clang-tidy on every C file that legacy_files.txt does not exempt: tidy.py BUILD_DIR

A file is not checked again if it has passed with the same headers, flags, configuration and clang-tidy.
STEPDOWN_REUSE=0 checks every file. Headers are checked through the files that include them.
"""

import collections
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from linters import ROOT, sources

sys.path.append(str(ROOT / "tests/support"))

import result_cache

TIDY, CLANG = "clang-tidy-22", "clang-22"
# The analyzer walks a large graph on the heap, which is faster with huge pages.
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216"}


def compilations(build):
    """{source: [(directory, flags)]}, without the options that name output files."""
    found = collections.defaultdict(list)
    for entry in json.loads((build / "compile_commands.json").read_text()):
        command = re.sub(r"^(\S*ccache )?\S+| -(MQ|MF|o) \S+| -(MD|c)(?= )", "", entry["command"])
        found[Path(entry["directory"], entry["file"]).resolve()].append((entry["directory"], shlex.split(command)))
    return found


def included_files(directory, flags):
    """The preprocessor runs every time, so that a new header that shadows an old one is noticed."""
    rule = subprocess.run([CLANG, "-M", "-w", *flags], cwd=directory, capture_output=True, text=True, check=True).stdout
    return [Path(os.path.normpath(Path(directory, name))) for name in shlex.split(rule.replace("\\\n", " "))[1:]]


class Tidy:
    def __init__(self, build):
        self.build, self.files, self.compilations = build, sources("c"), compilations(build)
        self.headers = "|".join(["^$", *(re.escape(name) + "$" for name in self.files if name.endswith(".h"))])
        self.header_filter = re.compile(self.headers)
        self.tool = result_cache.tool(TIDY)

    def inputs(self, name):
        """None if they are unknown: the file is not in this build, or a header is missing."""
        path = ROOT / name
        if path not in self.compilations:
            return None
        parts = [self.tool, Path(__file__), name]
        parts += [config for folder in path.parents if (config := folder / ".clang-tidy").exists()]
        for directory, flags in self.compilations[path]:
            parts += [flag.replace(str(ROOT), "") for flag in flags]
            try:
                included = included_files(directory, flags)
            except subprocess.CalledProcessError:
                return None
            for file in included:
                checked = file.is_relative_to(ROOT) and bool(self.header_filter.search(str(file)))
                parts += [f"{str(file).removeprefix(str(ROOT))} {checked}", file]
        return parts

    def check(self, name):
        inputs = self.inputs(name)
        key = inputs and result_cache.digest(inputs)
        if key and os.environ.get("STEPDOWN_REUSE") != "0" and result_cache.lookup(key):
            return "reused"
        # The analyzer does not know that a failed cmocka assertion ends the test.
        checks = ["--checks=-clang-analyzer-*"] if name.startswith("tests/unit/") else []
        command = [TIDY, "--quiet", "-p", self.build, f"--header-filter={self.headers}", "--extra-arg=-w", *checks]
        if subprocess.call([*command, name], cwd=ROOT, env=os.environ | HUGE_PAGES) != 0:
            return "failed"
        if key and key == result_cache.digest(inputs):  # else it was edited during the check
            result_cache.store(key, 1)
        return "passed"


def main(build):
    tidy = Tidy(build)
    names = [name for name in tidy.files if name.endswith(".c")]
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        outcomes = list(pool.map(tidy.check, names))
    if "reused" in outcomes:
        print(f"reused: the results of {outcomes.count('reused')} of {len(names)} files")
    return int("failed" in outcomes)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve()) if len(sys.argv) == 2 else __doc__)
