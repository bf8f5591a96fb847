"""Prints a CycloneDX bill of materials for the files of a release.

    sbom.py VERSION DIR

Each file is a component that depends on the third-party software inside it. That list is read from the file itself:
from dpkg's database in an image, and from libraries.txt in a portable package.
"""

import hashlib
import io
import json
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from email.parser import HeaderParser
from pathlib import Path
from typing import Any
from urllib.parse import quote

Component = dict[str, Any]
LIBRARIES = "share/doc/stepdown/bundled/libraries.txt"
DPKG_STATUS = "var/lib/dpkg/status"
PLATFORMS = {"x86_64": "linux-64", "amd64": "linux-64", "aarch64": "linux-aarch64", "arm64": "linux-aarch64"}


def read(archive: tarfile.TarFile, name: str) -> bytes:
    member = archive.extractfile(name)
    assert member, f"{name} is not a file"
    return member.read()


def library(kind: str, name: str, version: str, qualifiers: str) -> Component:
    purl = f"pkg:{kind}/{quote(name)}@{quote(version, safe=':')}?{qualifiers}"
    return {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}


def conda_packages(listing: str, cpu: str) -> Iterator[Component]:
    for line in listing.splitlines():
        if not (match := re.match(r"(\S+) (\S+) \((.*)\): ", line)):
            sys.exit(f"sbom: cannot parse this line of {LIBRARIES}: {line}")
        # Not every package states its licence as an SPDX expression.
        yield library("conda", match[1], match[2], f"channel=conda-forge&subdir={PLATFORMS[cpu]}") | {
            "licenses": [{"license": {"name": match[3]}}]}


def debian_packages(status: str) -> Iterator[Component]:
    for paragraph in status.strip().split("\n\n"):
        package = HeaderParser().parsestr(paragraph)
        if package["Status"].endswith(" installed"):
            # Debian's advisories name the source package, and scanners take it from `upstream`.
            source = (package["Source"] or package["Package"]).replace(" (", "@").removesuffix(")")
            yield library("deb/debian", package["Package"], package["Version"],
                          f"arch={package['Architecture']}&distro=debian-12&upstream={quote(source)}")


def layer_packages(archive: tarfile.TarFile, layers: list[str]) -> Iterator[Component]:
    """The packages of the image that consists of the members @layers, from the lowest."""
    for name in reversed(layers):
        with tarfile.open(fileobj=io.BytesIO(read(archive, name))) as layer:
            if DPKG_STATUS in layer.getnames():
                return debian_packages(read(layer, DPKG_STATUS).decode())
    sys.exit(f"sbom: an image in {archive.name!s} has no {DPKG_STATUS}")


def image_packages(archive: tarfile.TarFile, index: bytes) -> Iterator[Component]:
    """Covers every architecture of an OCI archive."""
    def member(descriptor: dict[str, str]) -> str:
        return "blobs/" + descriptor["digest"].replace(":", "/")

    document = json.loads(index)
    for manifest in document.get("manifests", []):
        yield from image_packages(archive, read(archive, member(manifest)))
    if "layers" in document:
        yield from layer_packages(archive, [member(layer) for layer in document["layers"]])


def contents(path: Path) -> list[Component]:
    if "-image-" in path.name:
        with tarfile.open(path) as archive:
            if "index.json" in archive.getnames():
                return list(image_packages(archive, read(archive, "index.json")))
            [image] = json.loads(read(archive, "manifest.json"))  # Docker's format
            return list(layer_packages(archive, image["Layers"]))
    # The RPM is packed from the same tree as the tarball.
    if match := re.fullmatch(r"(.*\.(x86_64|aarch64))\.(tar\.gz|rpm)", path.name):
        with tarfile.open(path.with_name(f"{match[1]}.tar.gz")) as archive:
            return list(conda_packages(read(archive, f"stepdown/{LIBRARIES}").decode(), match[2]))
    if match := re.fullmatch(r"stepdown_.*_(amd64|arm64)\.deb", path.name):
        with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["dpkg-deb", "--fsys-tarfile", path]))) as archive:
            return list(conda_packages(read(archive, f"./usr/{LIBRARIES}").decode(), match[1]))
    return []


def bill(version: str, directory: Path) -> dict[str, Any]:
    paths = sorted(directory.iterdir())
    inside = {path.name: {part["bom-ref"]: part for part in contents(path)} for path in paths}
    files = [{"type": "file", "bom-ref": path.name, "name": path.name,
              "hashes": [{"alg": "SHA-256", "content": hashlib.sha256(path.read_bytes()).hexdigest()}]}
             for path in paths]
    libraries = {ref: part for parts in inside.values() for ref, part in parts.items()}
    return {
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "metadata": {"component": {"type": "application", "bom-ref": "stepdown", "name": "stepdown",
                                   "version": version, "licenses": [{"license": {"id": "Apache-2.0"}}]}},
        "components": [*files, *libraries.values()],
        "dependencies": [{"ref": ref, "dependsOn": list(parts)}
                         for ref, parts in {"stepdown": inside, **inside}.items()],
    }


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(json.dumps(bill(sys.argv[1], Path(sys.argv[2])), indent=1))
