"""Links, paths and rule numbers in the documentation match the repository."""

import re
import unittest

from pages import FOLDERS, ROOT, anchor, manual, pages, prose, sources


def resolves(base, target):
    name, _, fragment = target.partition("#")
    path = base / name
    if not fragment or not path.exists():
        return path.exists()
    text = prose(path.read_text(encoding="utf-8"))
    return fragment in {*map(anchor, re.findall(r"(?m)^#+ (.*)$", text)), *re.findall(r'<a id="(.*?)">', text)}


def find(pattern, files):
    return [(name, match) for name, text in files.items() for match in re.findall(pattern, text)]


class References(unittest.TestCase):
    maxDiff = None

    def assert_all(self, references, valid):
        self.assertTrue(references)
        self.assertEqual([f"{name}: {target}" for name, target in references if not valid(name, target)], [])

    def test_missing_files_and_anchors_are_detected(self):
        self.assertTrue(resolves(ROOT, "README.md#status-and-limits"))
        self.assertFalse(resolves(ROOT, "README.md#missing"))
        self.assertFalse(resolves(ROOT, "missing.md"))

    def test_links_and_anchors_resolve(self):
        def valid(name, link):
            page = ROOT / name
            return resolves(page if link.startswith("#") else page.parent, link)

        self.assert_all(find(r"\]\((?!https?:)([^)]+)\)", pages()), valid)

    def test_links_stay_within_the_installed_manual(self):
        docs = ROOT / "docs"
        lists = re.findall(r"exclude_\w+: \[(.*?)\]", sources()["docs/meson.build"])
        excluded = re.findall(r"'(.*?)'", " ".join(lists))
        self.assertIn("man", excluded)

        def is_installed(name, link):
            target = ((ROOT / name).parent / link.partition("#")[0]).resolve()
            return target.is_relative_to(docs) and not any(target.is_relative_to(docs / x) for x in excluded)

        links = find(r"\]\((?!https?:)([^)]+)\)", {n: text for n, text in pages().items() if n.startswith("docs/")})
        self.assert_all(links, is_installed)

    def test_the_index_lists_every_page(self):
        index = "docs/README.md"
        self.assert_all([(index, name.removeprefix("docs/")) for name in manual() if name != index],
                        lambda _, name: f"({name})" in pages()[index])

    def test_released_addresses_still_lead_somewhere(self):
        released = find(r"(?m)^docs/.*", {"released": sources()["tests/docs/released_addresses.txt"]})
        self.assert_all(released, lambda _, address: resolves(ROOT, address))

    def test_only_the_changelog_speaks_of_a_release_before_the_last(self):
        product = {name: text for name, text in sources().items() if not name.startswith(("tests/", "CHANGELOG.md"))}
        self.assertEqual(find(r"(?i)\b(?:release|chart|stepdown|version)s?\s+(?:up to\s+)?0\.[1-7]\b", product), [])

    def test_each_alert_links_to_a_runbook_that_names_it_and_has_steps(self):
        def is_runbook(_, link):
            alert, page, fragment = link
            sections = re.findall(r"(?ms)^## (.*?)\n(.*?)(?=^## |\Z)", prose(pages()[page]))
            body = {anchor(heading): body for heading, body in sections}.get(fragment, "")
            return re.match(rf"\nAlerts?: [^.]*`{alert}`", body) and re.search(r"(?m)^2\. ", body)

        rules = {name: text for name, text in sources().items() if name.endswith("/alerts.yaml")}
        self.assertEqual(len(rules), 2)
        self.assert_all(find(r"(?s)alert: (\w+).*?runbook: (\S+?)#(\S+)", rules), is_runbook)

    def test_documentation_paths_in_any_file_exist(self):
        # Meson test names look like paths.
        cited = find(r"(?<![\w/])(?<!test\(')(?:\.\./)*(docs/[\w./#-]*\w|tests/[\w/-]+\.md)", sources())
        self.assert_all(cited, lambda _, path: resolves(ROOT, path))

    def test_source_paths_in_pages_exist(self):
        cited = find(rf"`((?:{'|'.join(FOLDERS)})/[\w./-]+)[` ]", pages())
        self.assert_all(cited, lambda _, path: resolves(ROOT, path))

    def test_every_cited_rule_is_defined_once(self):
        defined = re.findall(r"(?m)^- ([A-Z]\d+): \S", pages()["tests/rules.md"])
        self.assertEqual(len(defined), len(set(defined)))
        cited = find(r"(?<![A-Za-z0-9])[RDLFIKP][1-9]\d?(?![A-Za-z0-9])", sources())
        for name, (letter, first, last) in find(r"\b([RDLFIKP])(\d+)(?:[-–]| to )\1(\d+)\b", sources()):
            cited += [(name, f"{letter}{number}") for number in range(int(first), int(last))]
        self.assert_all(cited, lambda _, rule: rule in defined)

    def test_the_readmes_figures_are_those_of_the_benchmarks(self):
        def is_published(_, row):
            """One line of the benchmarks must have all of the row's figures, in the same order."""
            figures = re.findall(r"\| ([\d,.]+)(?= \|)", row)
            pattern = ".*".join(rf"(?<![\d,.]){re.escape(figure)}(?![,.]?\d)" for figure in figures)
            return re.search(pattern, pages()["docs/benchmarks.md"])

        self.assert_all(find(r"(?m)^\|.*\| [\d,.]+ \|$", {"README.md": pages()["README.md"]}), is_published)

    def test_the_readme_begins_with_its_two_commands(self):
        self.assertLessEqual({"./demo", "./check"}, set(pages()["README.md"].splitlines()[:20]))

    def test_the_charts_have_the_version_of_the_programs(self):
        (version,) = re.findall(r"(?m)^    version: '(.*)',$", sources()["meson.build"])
        charts = {name: text for name, text in sources().items() if name.endswith("/Chart.yaml")}
        self.assert_all(find(r"(?m)^(?:version|appVersion): (.*)$", charts), lambda _, found: found == version)
