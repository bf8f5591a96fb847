"""Bootable Debian roots with Java, which stay in the cache. Run as a program, this creates all of them."""

import shutil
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


def add_micromamba(path: Path) -> None:
    """With it and this machine's CAs, a build in the root @path can download the toolchain."""
    shutil.copy(shutil.which("micromamba") or "micromamba", path / "usr/local/bin")
    shutil.copytree("/usr/local/share/ca-certificates", path / "usr/local/share/ca-certificates", dirs_exist_ok=True)
    subprocess.run(["chroot", path, "update-ca-certificates"], check=True)
    (path / "etc/pip.conf").write_text("[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n")


if __name__ == "__main__":
    for number in SUITES:
        print(root(number))
