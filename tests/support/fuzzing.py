#!/usr/bin/env python3
"""Run fuzz targets for a while, several at a time, where the processor has nothing else to do.

    fuzzing.py [--seconds N] [NAME]…     N seconds of processor time each; without names all targets

A target's time is that of the processor, not of the clock: beside other work it takes longer, and finds as much. What
is new to a target's coverage is kept in build-fuzz/corpus, from which the next run goes on; an input that breaks one is
kept, too, and named together with the command that repeats it.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import cpu_seconds

ROOT = Path(__file__).resolve().parent.parent.parent
BUILD = ROOT / "build-fuzz"
SOURCES = ROOT / "tests" / "fuzz"
FOUND = BUILD / "found"

# What anybody can send to a broker, and what a crash or a disk can leave to it. Others read what friends write, in
# small formats that are soon exhausted.
LONG = ["api_request", "net_frame", "record_batch", "log_segment", "log_index", "log_checkpoint", "config"]
LONG_SECONDS = 60
SHORT_SECONDS = 10
PATIENCE = 5  # times as long by the clock, then a target ends although the machine was busy

LIMITS = [
    "-timeout=600",  # by the clock, of which a target may get next to nothing while others work: for an input that never ends
    "-rss_limit_mb=2048",
    "-print_final_stats=1",
    "-entropic=0",  # its bookkeeping costs more than most inputs
]
ENVIRONMENT = {
    "ASAN_OPTIONS": "detect_leaks=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    "LSAN_OPTIONS": f"suppressions={ROOT}/tests/support/lsan.supp:print_suppressions=0",
}


def targets():
    """All, the long ones first."""
    names = sorted(p.stem.removeprefix("fuzz_") for p in SOURCES.glob("fuzz_*.c"))
    return LONG + [n for n in names if n not in LONG]


def end_after(process, seconds):
    """Returns the processor time it has had."""
    used = 0.0
    asked = False
    while process.poll() is None:
        try:
            used = cpu_seconds(process.pid)
        except OSError:
            break
        if used >= seconds and not asked:
            process.send_signal(signal.SIGUSR1)  # libFuzzer ends when the input at hand has run
            asked = True
        time.sleep(0.2)
    process.wait()
    return used


def fuzz(name, seconds):
    """Returns whether nothing was found, and what there is to say about it."""
    corpus = BUILD / "corpus" / name
    corpus.mkdir(parents=True, exist_ok=True)
    FOUND.mkdir(exist_ok=True)
    program = BUILD / "tests" / "fuzz" / f"fuzz_{name}"
    output = BUILD / "corpus" / f"{name}.log"
    command = ["nice", "-n", "19", str(program), *LIMITS, f"-max_total_time={round(PATIENCE * seconds)}",
               f"-artifact_prefix={FOUND}/{name}-", str(corpus), str(SOURCES / "corpus" / name)]
    with open(output, "wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                   env={**os.environ, **ENVIRONMENT}, cwd=ROOT)
        used = end_after(process, seconds)
    text = output.read_text(errors="replace")
    runs = re.findall(r"^stat::number_of_executed_units: +(\d+)", text, re.M)
    coverage = re.findall(r" cov: (\d+) ", text)
    said = f"fuzz_{name}: {runs[-1] if runs else '?'} inputs in {used:.0f} s, {coverage[-1] if coverage else '?'} edges"
    if process.returncode == 0:
        return True, said
    kept = re.findall(r"Test unit written to (\S+)", text)
    repeat = f"; repeat it: {program.relative_to(ROOT)} {Path(kept[-1]).relative_to(ROOT)}" if kept else ""
    return False, "\n".join([*text.splitlines()[-60:], said, f"FAIL: fuzz_{name}{repeat}"])


def fuzz_all(names, say, seconds=None):
    """Returns how many passed, and how many failed."""
    passed = failed = 0
    jobs = [(n, seconds or (LONG_SECONDS if n in LONG else SHORT_SECONDS)) for n in names]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for good, text in pool.map(lambda job: fuzz(*job), jobs):
            say(text)
            passed += good
            failed += not good
    return passed, failed


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("name", nargs="*", help=", ".join(targets()))
    p.add_argument("--seconds", type=float, help=f"default: {LONG_SECONDS}, or {SHORT_SECONDS}")
    o = p.parse_args()
    unknown = set(o.name) - set(targets())
    if unknown:
        p.error("no such target: " + ", ".join(sorted(unknown)))
    subprocess.run([ROOT / "tests" / "support" / "setup", "fuzz", BUILD.name], check=True, cwd=ROOT)
    return 1 if fuzz_all(o.name or targets(), lambda text: print(text, flush=True), o.seconds)[1] else 0


if __name__ == "__main__":
    sys.exit(main())
