"""Checks that programs call nothing that glibc added after 2.34, the version of RHEL 9."""

import re
import subprocess
import sys

# Newer headers redirect old functions to these, so the source still builds against 2.34.
REDIRECTED = re.compile(r"__isoc23_\w+|fmodf?|hypotf?|exp10")

newer = []
for program in sys.argv[1:]:
    symbols = subprocess.check_output(["readelf", "--wide", "--dyn-syms", program], text=True)
    used = re.findall(r"(\w+)@GLIBC_2\.(\d+)", symbols)
    if not used:
        sys.exit(f"{program} has no versioned symbols of glibc")
    newer += [f"{program} calls {name}(), which needs glibc 2.{minor}" for name, minor in used
              if int(minor) > 34 and not REDIRECTED.fullmatch(name)]
sys.exit("\n".join(newer) or 0)
