"""The site builds without a warning, has every page, and renders what GitHub renders."""

import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

from pages import ROOT, manual, sources

CONFIG = "tests/docs/site/mkdocs.yml"


def address(source):
    return source.removeprefix("docs/").replace("README.md", "index.md").replace(".md", ".html")


class Site(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.site = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="stepdown-site-")))
        subprocess.run(["mkdocs", "build", "--quiet", "-f", ROOT / CONFIG, "-d", cls.site], check=True, timeout=300)
        cls.html = {path: path.read_text(encoding="utf-8") for path in cls.site.rglob("*.html")}

    def exists(self, base, link):
        name, _, fragment = link.partition("#")
        path = (base.parent / name).resolve() if name else base
        return path.exists() and (not fragment or f'id="{fragment}"' in self.html[path])

    def test_the_navigation_and_the_search_have_exactly_the_pages_of_the_manual(self):
        navigation = re.findall(r"[\w/-]+\.md", str(yaml.safe_load(sources()[CONFIG])["nav"]))
        self.assertCountEqual([f"docs/{name}" for name in navigation], manual())
        index = json.loads((self.site / "search/search_index.json").read_text())["docs"]
        self.assertEqual({entry["location"].partition("#")[0] for entry in index}, set(map(address, manual())))

    def test_links_and_released_addresses_resolve(self):
        links = {(self.site / address(name), link) for name in manual()
                 for link in re.findall(r'(?:href|src)="(?!https?:)([^"]+)"', self.html[self.site / address(name)])}
        links |= {(self.site / "index.html", address(line))
                  for line in re.findall(r"(?m)^docs/.*", sources()["tests/docs/released_addresses.txt"])}
        self.assertEqual([f"{page.name}: {link}" for page, link in links if not self.exists(page, link)], [])

    def test_no_markdown_is_left_as_text_and_no_list_of_steps_starts_again(self):
        for name, text in manual().items():
            with self.subTest(name):
                html = self.html[self.site / address(name)]
                outside_code = re.sub(r"(?s)<(code|script).*?</\1>", "", html)
                self.assertEqual(re.findall(r"```|\|---|\]\(|\*\*|(?m:^ *(?:-|\d+\.) \w)", outside_code), [])
                self.assertEqual(html.count("<ol>"), len(re.findall(r"(?m)^1\. ", text)))
