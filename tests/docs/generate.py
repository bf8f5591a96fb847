#!/usr/bin/env -S python3 -B
"""Update the generated parts of the manual from the source and the built programs.

A page marks such a part with `<!-- generated: KIND ARGUMENT... -->` and `<!-- end -->`. KIND is a method of Parts.
Some tables have a last column that is written by hand. The generator keeps it, and finds its row by the first cell.
"""

import argparse
import difflib
import os
import re
import sys
import textwrap
from collections.abc import Iterable, Sequence
from pathlib import Path

import yaml

import c_source
import program_help
import roff
from c_source import ROOT, strings

PART = re.compile(r"(?ms)^<!-- generated: ([^;\n]*?)(?:;[^\n]*)? -->\n(.*?)^<!-- end -->")


def prose(text: str) -> str:
    """Plain text as Markdown. What it already has in backquotes stays code."""
    return re.sub(r"`[^`]*`|\*|<|(?<!\w)__",
                  lambda m: {"*": r"\*", "<": "&lt;", "__": r"\_\_"}.get(m[0], m[0]), text)


def code(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in dict.fromkeys(names))


def paragraph(text: str) -> str:
    return textwrap.fill(prose(text), 100, break_long_words=False, break_on_hyphens=False)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(re.sub(r"(?<!\\)\|", r"\|", cell) for cell in row) + " |" for row in (header, *rows)]
    return "\n".join([lines[0], "|" + "---|" * len(header), *lines[1:]])


class Parts:
    """Each public method returns one kind of generated part."""

    def __init__(self, build: Path, page: Path, text: str) -> None:
        self.page, self.text = page, text
        self.stepdown = build / "sidecar/cli/stepdown"
        self.programs = {"broker": build / "broker/stepdown-broker", "sidecar": build / "sidecar/stepdown-sidecar"}
        self.notes: dict[str, str] = {}
        self.has_notes = False
        self.unexplained: list[str] = []

    def render(self, match: re.Match[str]) -> str:
        kind, *arguments = match[1].split()
        self.notes = dict(re.findall(r"(?m)^\| (.*?) \|(?:.* \|)? (.*) \|$", match[2]))
        self.has_notes = False
        body = getattr(self, kind)(*arguments)
        hint = "; write only the last column" if self.has_notes else ""
        return f"<!-- generated: {match[1]}{hint} -->\n\n{body}\n\n<!-- end -->"

    def _row(self, *cells: str, needs_note: bool = False) -> list[str]:
        """Append the handwritten cell."""
        self.has_notes = True
        note = self.notes.get(cells[0], "")
        if needs_note and not note:
            self.unexplained.append(cells[0])
        return [*cells, note]

    def _belongs(self, path: str, kind: str, own: Sequence[str]) -> bool:
        """A source file belongs to the part of this page that names the longest prefix of its path."""
        prefixes = [word for head, _ in PART.findall(self.text) if head.startswith(kind) for word in head.split()[1:]]
        return max((prefix for prefix in prefixes if path.startswith(prefix)), key=len) in own

    def subcommands(self) -> str:
        groups = [(title, program_help.entries(body)) for title, body in program_help.paragraphs(self.stepdown)
                  if title not in ("", "examples", "exit status")]
        self.unexplained += [name for _, rows in groups for name, _ in rows if f"command {name} -->" not in self.text]
        return "\n\n".join(
            table((title.capitalize(), "Purpose"), ((f"[`{name}`](#{name})", prose(text)) for name, text in rows))
            for title, rows in groups)

    def _statuses(self, *subcommand: str) -> list[tuple[str, str]]:
        return program_help.entries(dict(program_help.paragraphs(self.stepdown, *subcommand))["exit status"])

    def statuses(self) -> str:
        return table(("Exit status", "Meaning"), self._statuses())

    def command(self, name: str) -> str:
        (_, usage), (_, summary), *rest = program_help.paragraphs(self.stepdown, name)
        summary = program_help.unwrap(summary)
        parts = [paragraph(f"{summary[0].upper()}{summary[1:]}."), f"```text\n{usage}\n```"]
        for title, body in rest:
            if not title:
                parts.append(paragraph(program_help.unwrap(body)))
            elif title == "examples":
                parts.append(f"```sh\n{textwrap.dedent(body)}\n```")
            elif rows := [(f"`{term}`", prose(text)) for term, text in program_help.entries(body)
                          if term != "--help" and (term, text) not in self._statuses()]:
                parts.append(table((title[0].upper() + title[1:], "Meaning"), rows))
        return "\n\n".join(parts)

    def keys(self, program: str) -> str:
        return "\n\n".join(f"### `{name}`\n\n{paragraph(text)}\n\nType and default: `{kind}`"
                           for name, kind, text in program_help.keys(self.programs[program], "--help-config"))

    def kafka_keys(self) -> str:
        found = program_help.keys(self.programs["broker"], "--help-kafka-keys")
        return table(("Key", "Treatment"), ((code(re.split(r",? ", name)), prose(text)) for name, _, text in found))

    def yaml_file(self, path: str) -> str:
        return f"```yaml\n{(ROOT / path).read_text(encoding='utf-8')}```"

    def metrics(self, *prefixes: str) -> str:
        found = {name: (kind, text) for path, name, kind, text in c_source.metrics()
                 if self._belongs(path, "metrics", prefixes)}
        return table(("Metric", "Type", "Meaning", "Labels and notes"),
                     (self._row(f"`{name}`", kind, prose(text)) for name, (kind, text) in sorted(found.items())))

    def events(self, *prefixes: str) -> str:
        places: dict[str, list[c_source.Event]] = {}
        for event in c_source.events():
            if self._belongs(event.path, "events", prefixes):
                places.setdefault(event.name, []).append(event)
        rows = []
        for name, same in sorted(places.items()):
            messages = " / ".join(dict.fromkeys(prose(message) for event in same for message in event.messages))
            rows.append(self._row(f"`{name}`", ", ".join(dict.fromkeys(event.level for event in same)), messages,
                                  code(field for event in same for field in event.fields), needs_note=not messages))
        return table(("Event", "Level", "Message", "Fields", "Notes"), rows)

    def message_ids(self) -> str:
        return table(("Event", "`MESSAGE_ID`"),
                     sorted((f"`{e.name}`", f"`{e.message_id}`") for e in c_source.events() if e.message_id))

    def causes(self) -> str:
        gaps = c_source.table("broker/stop/causes.c", "GAP")
        rows = []
        for name, gap, _, text in sorted(c_source.table("broker/stop/causes.c", "CAUSE").values()):
            status = strings(gaps[gap][2] if text == "NULL" else text)[0]
            rows.append(self._row(code(strings(name)), prose(status), code(strings(gaps.get(gap, [""])[0])),
                                  needs_note=True))
        return table(("Cause", "Message", "Gap if the stop goes ahead", "Effect, and what ends it"), rows)

    def gaps(self) -> str:
        rows = sorted(c_source.table("broker/stop/causes.c", "GAP").values())
        return table(("Gap", "Message", "Notes"),
                     (self._row(code(strings(name)), prose(strings(text)[0])) for name, _, text in rows))

    def callers(self) -> str:
        rows = c_source.table("sidecar/stop/plan_core.c", "BY").values()
        return table(("Kind of stop", "If it stays unsafe"),
                     (["".join(strings(cell)) for cell in row[3:]] for row in rows if len(row) > 3))

    def exits(self) -> str:
        rows = sorted(c_source.table("broker/stop/exits_core.c", "EXIT").values())
        return table(("Exit", "Message", "Evidence, and its confirmation"),
                     (self._row(code(strings(row[0])), prose(strings(row[-1])[0]), needs_note=True) for row in rows))

    def checks(self) -> str:
        return table(("Check", "What it verifies"),
                     (self._row(f"`{name}`", needs_note=True) for name in c_source.doctor_checks()))

    def apis(self) -> str:
        return table(("API", "Versions", "Notes"),
                     (self._row(name, f"{first}–{last}") for name, first, last in c_source.api_versions()))

    def alerts(self, path: str) -> str:
        rows = []
        for group in yaml.safe_load((ROOT / path).read_text(encoding="utf-8"))["groups"]:
            for rule in group["rules"]:
                summary = re.sub(r"\{\{ (if .*?|else \}\}.*?end) \}\}", "", rule["annotations"]["summary"])
                summary = re.sub(r"\{\{ \$labels\.(\w+) \}\}", lambda m: m[1].upper(), summary)
                runbook = os.path.relpath(ROOT / rule["annotations"]["runbook"], self.page.parent)
                rows.append((f"[`{rule['alert']}`]({runbook})", rule["labels"]["severity"], rule.get("for", ""),
                             prose(re.sub(r"\{\{ \$value.*?\}\}", "N", summary))))
        return table(("Alert and runbook", "Severity", "After", "Summary"), rows)


def generate(build: Path) -> tuple[dict[Path, str], list[str]]:
    """Return the text that each page should have, and the rows that lack their handwritten explanation."""
    pages, problems = {}, []
    for page in sorted(ROOT.glob("docs/**/*.md")):
        text = page.read_text(encoding="utf-8")
        parts = Parts(build, page, text)
        pages[page] = PART.sub(parts.render, text)
        problems += [f"{page.relative_to(ROOT)}: explain {name}" for name in parts.unexplained]
    pages[ROOT / "docs/man/stepdown.1"] = roff.command_page(pages[ROOT / "docs/reference/commands.md"])
    for name in "broker", "sidecar":
        page = ROOT / "docs/man" / f"stepdown-{name}.yaml.5"
        keys = program_help.keys(build / name / f"stepdown-{name}", "--help-config")
        pages[page] = roff.with_keys(page.read_text(encoding="utf-8"), keys)
    return pages, problems


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a page is out of date")
    parser.add_argument("--build", type=Path, default=os.environ.get("STEPDOWN_BUILD") or ROOT / "build",
                        help="the directory with the programs (default: $STEPDOWN_BUILD, or build)")
    options = parser.parse_args()
    pages, problems = generate(options.build.absolute())
    for page, wanted in pages.items():
        found = page.read_text(encoding="utf-8")
        if found != wanted and options.check:
            print(*difflib.unified_diff(found.splitlines(), wanted.splitlines(), n=0, lineterm=""), sep="\n")
            problems.append(f"{page.relative_to(ROOT)} is out of date: run tests/docs/generate.py")
        elif found != wanted:
            page.write_text(wanted, encoding="utf-8")
            print(f"updated {page.relative_to(ROOT)}")
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
