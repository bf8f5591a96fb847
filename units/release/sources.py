"""Downloads the source of the copyleft libraries that the files of a release bundle.

    sources.py RELEASE_DIR OUTPUT_DIR

For the portable packages, that is each recipe that bundle.py has kept, with its patches and the archives that it
names. For the images, it is Debian's source of every package whose copyright file names the LGPL.
It fails with a list of everything that it could not get.
"""

import hashlib
import io
import re
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from email.parser import HeaderParser
from pathlib import Path
from typing import Any

import sbom
import yaml

DEBIAN_SOURCES = """\
deb-src http://deb.debian.org/debian bookworm main
deb-src http://deb.debian.org/debian bookworm-updates main
deb-src http://deb.debian.org/debian-security bookworm-security main
"""


def as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value] if value else []


def recipe_sources(recipe: Path) -> list[dict[str, Any]]:
    """conda-build writes meta.yaml, and rattler-build rendered_recipe.yaml."""
    for name in ("rendered_recipe.yaml", "meta.yaml"):
        if (recipe / name).exists():
            document = yaml.safe_load((recipe / name).read_text())
            return [source for key in ("source", "finalized_sources", "finalized_cache_sources")
                    for source in as_list(document.get(key))]
    return []


def download(source: dict[str, Any], directory: Path) -> str | None:
    """Tries each mirror. Returns None, or why it failed."""
    if not (source.get("url") and source.get("sha256")):
        return f"its recipe has no URL with a SHA-256 checksum: {source}"
    errors = []
    for url in as_list(source["url"]):
        path = directory / source["sha256"] / Path(url).name
        if path.exists():  # for another architecture, or another package of the same recipe
            return None
        r = subprocess.run(["curl", "--fail", "--silent", "--show-error", "--location", "--max-time", "1800",
                            "--create-dirs", "--output", path, "--url", url],
                           capture_output=True, text=True, check=False)
        if r.returncode == 0 and hashlib.sha256(path.read_bytes()).hexdigest() == source["sha256"]:
            return None
        path.unlink(missing_ok=True)
        errors.append(f"{url}: {r.stderr.strip() or 'wrong checksum'}")
    return "; ".join(errors)


def fetch_portable(tarball: Path, out: Path) -> Iterator[str]:
    """Yields the failures."""
    recipes, bundled = out / tarball.name.removesuffix(".tar.gz"), Path("stepdown", sbom.LIBRARIES).parent
    recipes.mkdir(parents=True)
    subprocess.run(["tar", "-C", recipes, f"--strip-components={len(bundled.parts)}", "-xf", tarball, bundled],
                   check=True)
    for name in re.findall(r"(?m)^(\S+) \S+ \(.*GPL.*\): ", (recipes / "libraries.txt").read_text()):
        errors = [download(source, out / "archives") for source in recipe_sources(recipes / name / "recipe")]
        yield from (f"{name}: {error}" for error in errors or ["its recipe names no source"] if error)


def lgpl_packages(image: Path) -> set[str]:
    """Debian's source packages as NAME=VERSION, from every layer of every architecture."""
    covered, paragraphs = set(), []
    with tarfile.open(image) as archive:
        for blob in (sbom.read(archive, member.name) for member in archive if member.isfile()):
            if not tarfile.is_tarfile(io.BytesIO(blob)):  # an index, a manifest or a configuration
                continue
            with tarfile.open(fileobj=io.BytesIO(blob)) as layer:
                for name in (member.name for member in layer if member.isfile()):
                    match = re.fullmatch(r"usr/share/doc/([^/]+)/copyright", name)
                    if match and re.search(rb"LGPL|(Lesser|Library)\s+General\s+Public", sbom.read(layer, name)):
                        covered.add(match[1])
                    elif name == sbom.DPKG_STATUS:
                        paragraphs += sbom.read(layer, name).decode().strip().split("\n\n")
    found = set()
    # A package without a copyright file links to that of another package from the same source.
    for package in map(HeaderParser().parsestr, paragraphs):
        if package["Package"] in covered:
            name, _, version = (package["Source"] or package["Package"]).partition(" ")
            found.add(f"{name}={version.strip('()') or package['Version']}")
    return found


def fetch_debian(packages: set[str], out: Path) -> Iterator[str]:
    """Yields the failures. It leaves this machine's package lists alone."""
    out.mkdir(parents=True)
    with tempfile.TemporaryDirectory() as state:
        Path(state, "lists/partial").mkdir(parents=True)
        Path(state, "sources.list").write_text(DEBIAN_SOURCES)
        apt = ["apt-get", "-qq", f"-oDir::Etc::SourceList={state}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={state}/lists", f"-oDir::Cache={state}"]
        for command in (["update"], *(["source", "--download-only", "--only-source", p] for p in sorted(packages))):
            r = subprocess.run([*apt, *command], cwd=out, capture_output=True, text=True, check=False)
            if r.returncode:
                yield f"{command[-1]}: apt-get: {' '.join(r.stderr.split())}"


def main(release: Path, out: Path) -> None:
    failures = [failure for cpu in ("x86_64", "aarch64") for tarball in release.glob(f"*.{cpu}.tar.gz")
                for failure in fetch_portable(tarball, out / "portable")]
    if packages := {package for image in release.glob("*-image-*.tar") for package in lgpl_packages(image)}:
        failures += fetch_debian(packages, out / "images")
    if failures:
        sys.exit("\n  ".join(["sources: cannot get the source of these bundled libraries:", *failures]))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
