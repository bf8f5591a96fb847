"""Bootable Debian roots with Java, which stay in the cache. Run as a program, this creates all of them."""

import subprocess
import tempfile
from pathlib import Path

import result_cache

SUITES = {11: "bullseye", 12: "bookworm", 13: "trixie"}
PACKAGES = "systemd,systemd-sysv,dbus,passwd,procps,rpm,ca-certificates,default-jre-headless"


def root(release: int) -> Path:
    path = result_cache.directory().parent / f"debian-{release}"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        # Kafka 4 needs Java 17, and Debian 11's default is older.
        packages = PACKAGES.replace("default", "openjdk-17") if release == 11 else PACKAGES
        with tempfile.TemporaryDirectory(dir=path.parent) as work:
            subprocess.run(["mmdebstrap", "--variant=apt", "--dpkgopt=force-unsafe-io", f"--include={packages}",
                            '--aptopt=Acquire::Check-Valid-Until "false"', SUITES[release], f"{work}/root"], check=True)
            Path(work, "root").rename(path)
    return path


if __name__ == "__main__":
    for number in SUITES:
        print(root(number))
