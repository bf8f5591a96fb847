"""Checks that programs have a stack protector, full RELRO and, with --fortify, fortified libc calls."""

import argparse
import re
import subprocess
import sys

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--fortify", action="store_true")
parser.add_argument("programs", nargs="+")
args = parser.parse_args()

marks = {"stack protector": r"__stack_chk_fail", "RELRO segment": r"GNU_RELRO", "immediate binding": r"BIND_NOW"}
if args.fortify:
    marks["fortified calls"] = r"__\w+_chk@"
missing = []
for program in args.programs:
    elf = subprocess.check_output(["readelf", "--wide", "--segments", "--dynamic", "--dyn-syms", program], text=True)
    missing += [f"{program} has no {name}" for name, pattern in marks.items() if not re.search(pattern, elf)]
sys.exit("\n".join(missing) or 0)
