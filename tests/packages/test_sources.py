"""units/release/sources.py, with small packages whose sources are local files."""

import hashlib
import json
import sys
import tempfile
import unittest
from pathlib import Path

import cluster as c
from host_cluster import run

sys.path.append(str(c.ROOT / "units/release"))

import sources


class Sources(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "a.tar").write_bytes(b"source")
        self.source = {"url": (self.dir / "a.tar").as_uri(), "sha256": hashlib.sha256(b"source").hexdigest()}
        self.dead_url = (self.dir / "absent.tar").as_uri()

    def write(self, directory: str, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.dir / directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / directory / name).write_text(text)

    def fetch(self, recipes: dict[str, object]) -> None:
        listing = "".join(f"{name} 1 (LGPL-2.1-or-later): lib.so\n" for name in {n.split("/")[0] for n in recipes})
        self.write("tree/usr/share/doc/stepdown/bundled", {name: json.dumps(text) for name, text in recipes.items()}
                   | {"libraries.txt": listing + "zlib 1 (Zlib): libz.so\n"})
        run(c.ROOT / "units/portable/archive", self.dir / "tree", self.dir / "stepdown-1.x86_64.tar.gz")
        sources.main(self.dir, self.dir / "out")

    def test_it_gets_archives_and_patches_from_either_kind_of_recipe_and_any_mirror(self) -> None:
        mirrored = self.source | {"url": [self.dead_url, self.source["url"]]}
        self.fetch({"a/recipe/meta.yaml": {"source": mirrored}, "a/recipe/fix.patch": "",
                    "b/recipe/rendered_recipe.yaml": {"finalized_sources": [mirrored]}})
        self.assertEqual([path.read_bytes() for path in self.dir.glob("out/**/*.tar")], [b"source"])
        self.assertTrue(any(self.dir.glob("out/**/fix.patch")))

    def test_it_names_everything_that_it_could_not_get(self) -> None:
        with self.assertRaises(SystemExit) as raised:
            self.fetch({"gone/recipe/meta.yaml": {"source": self.source | {"url": self.dead_url}},
                        "changed/recipe/meta.yaml": {"source": self.source | {"sha256": "ab"}},
                        "git/recipe/meta.yaml": {"source": {"git_url": "x"}}, "bare/COPYING": ""})
        for line in "gone: .*absent.tar", "changed: .*wrong checksum", "git: .*no URL", "bare: .*no source":
            self.assertRegex(str(raised.exception), line)

    def test_an_image_needs_the_source_versions_of_its_lgpl_packages(self) -> None:
        self.write("layer", {
            "var/lib/dpkg/status": "Package: liba1\nSource: a (1-1)\nVersion: 1-1+b2\n\nPackage: b\nVersion: 2\n\n"
                                   "Package: c\nVersion: 3\n",
            "usr/share/doc/liba1/copyright": "LGPL-2.1", "usr/share/doc/c/copyright": "MIT",
            "usr/share/doc/b/copyright": "GNU Lesser\n General Public License"})
        run("sh", "-ec", "tar -C layer -czf blob usr var; echo {} >index.json; tar -cf image blob index.json",
            cwd=self.dir)
        self.assertEqual(sources.lgpl_packages(self.dir / "image"), {"a=1-1", "b=2"})
