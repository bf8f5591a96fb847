"""Copies the libraries that the programs in PREFIX need from a conda environment, and lists them.

    bundle.py ENVIRONMENT PREFIX

Fails if any file needs more from the host than glibc 2.28 and libsystemd 239.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

FROM_HOST = re.compile(r"(ld-linux-(x86-64|aarch64)|lib(c|dl|m|pthread|resolv|rt|systemd))\.so\.\d")
NEWEST = {"GLIBC_2.": 28, "LIBSYSTEMD_": 239}
KERBEROS_PLUGIN = "sasl2/libgssapiv2.so"


def readelf(option: str, path: Path) -> str:
    return subprocess.check_output(["readelf", "--wide", option, path], text=True, env=os.environ | {"LC_ALL": "C"})


def too_new(path: Path) -> list[str]:
    used = re.findall(r"(\w+)@(GLIBC_2\.|LIBSYSTEMD_)(\d+)", readelf("--dyn-syms", path))
    return [f"{path.name} calls {name}() of {library}{version}; use an older function"
            for name, library, version in used if int(version) > NEWEST[library]]


def needed(path: Path) -> set[str]:
    names = re.findall(r"Shared library: \[(.+)\]", readelf("--dynamic", path))
    return {name for name in names if not FROM_HOST.fullmatch(name)}


def copy_libraries(programs: list[Path], source: Path, target: Path) -> set[str]:
    """Returns their paths below @source and @target."""
    copied: set[str] = set()
    wanted = {KERBEROS_PLUGIN}.union(*map(needed, programs))
    while missing := wanted - copied:
        name = missing.pop()
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source / name, target / name)
        copied.add(name)
        wanted |= needed(target / name)
    return copied


def relocate(path: Path, libraries: Path) -> None:
    subprocess.run([os.environ.get("STRIP", "strip"), "--strip-unneeded", path], check=True)
    # Unlike RUNPATH, RPATH has priority over an LD_LIBRARY_PATH that the hooks inherit from Kafka's unit.
    search = f"$ORIGIN/{os.path.relpath(libraries, path.parent)}"
    subprocess.run(["patchelf", "--force-rpath", "--set-rpath", search, path], check=True)


def list_packages(environment: Path, names: set[str], target: Path) -> None:
    """Writes libraries.txt, and a directory per package with its licences and the recipe that names its source."""
    lines = []
    for record in sorted(environment.glob("conda-meta/*.json")):
        package = json.loads(record.read_text())
        if not (own := sorted(name for name in names if f"lib/{name}" in package["files"])):
            continue
        lines.append(f"{package['name']} {package['version']} ({package['license']}): {' '.join(own)}\n")
        unpacked, directory = Path(package["extracted_package_dir"]), target / package["name"]
        licences = [*unpacked.glob("info/licenses"), *unpacked.glob("share/licenses")]
        if not licences:
            sys.exit(f"bundle: {unpacked} has no licence text; run `micromamba clean --all` and retry")
        shutil.copytree(licences[0], directory)
        if "GPL" in package["license"]:  # its patches and build scripts are a part of its source
            shutil.copytree(unpacked / "info/recipe", directory / "recipe")
        for recipe in [*unpacked.glob("info/recipe/meta.yaml"), *unpacked.glob("info/recipe/recipe.yaml")]:
            shutil.copy(recipe, directory)
    (target / "libraries.txt").write_text("".join(lines))


def main(environment: Path, prefix: Path) -> None:
    libraries = prefix / "lib/stepdown/lib"
    programs = [path for path in prefix.rglob("*")
                if path.is_file() and not path.is_symlink() and path.read_bytes().startswith(b"\x7fELF")]
    names = copy_libraries(programs, environment / "lib", libraries)
    files = programs + [libraries / name for name in names]
    if errors := [error for path in files for error in too_new(path)]:
        sys.exit("\n".join(errors))
    for path in files:
        relocate(path, libraries)
    list_packages(environment, names, prefix / "share/doc/stepdown/bundled")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
