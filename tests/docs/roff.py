"""Converts the Markdown of the reference to a man page, for generate.py."""

import posixpath
import re

MANUAL = "/usr/share/doc/stepdown/reference"


def escape(text: str) -> str:
    """Keep roff from changing a hyphen, backslash or quote, and from taking the line for a request."""
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("`", "\\(ga").replace('"', "\\(dq")
    return "\\&" + text if text.startswith((".", "'")) else text


def inline(markdown: str) -> str:
    def link(match: re.Match[str]) -> str:
        return f"{match[1]} ({posixpath.normpath(f'{MANUAL}/{match[2]}')})" if match[2] else match[1]

    text = re.sub(r"\[([^]]+)\]\(([^)#]*)[^)]*\)", link, " ".join(markdown.split()))
    text = escape(re.sub(r"\\([*_|])", r"\1", text).replace("&lt;", "<"))
    return re.sub(r"\\\(ga(.*?)\\\(ga", r"\\fB\1\\fR", text)


def table(markdown: str) -> list[str]:
    """A subsection that is named after the first column, with a tagged paragraph for each row."""
    (title, _), _, *rows = (line[2:-2].split(" | ") if " | " in line else [] for line in markdown.splitlines())
    lines = [f".SS {title}"]
    for term, meaning in rows:
        lines += [".TP", ".B " + re.sub(r"\\f[BR]", "", inline(term)), inline(meaning)]
    return lines


def section(markdown: str) -> list[str]:
    lines: list[str] = []
    follows_generated = False
    for part in re.findall(r"(?ms)^```.*?^```$|^\S.*?(?=\n\n|\n*\Z)", markdown):
        if part.startswith("<!--"):
            follows_generated = part == "<!-- end -->"
            continue
        if follows_generated:
            lines.append(".SS Notes")
            follows_generated = False
        if part.startswith("```"):
            heading = ".SS Examples" if part.startswith("```sh") else ".PP"
            lines += [heading, ".nf", *map(escape, part.splitlines()[1:-1]), ".fi"]
        elif part.startswith("|"):
            lines += table(part)
        elif re.match(r"(-|\d\.) ", part):
            for mark, item in re.findall(r"(?ms)^(-|\d\.) (.*?)(?=^\S|\Z)", part):
                lines += [".IP \\(bu 2" if mark == "-" else f".IP {mark} 3", inline(item)]
        else:
            lines += [".PP", inline(part)]
    return lines


def command_page(markdown: str) -> str:
    """stepdown(1), from the sections of docs/reference/commands.md."""
    lines = ['.\\" Generated from docs/reference/commands.md by tests/docs/generate.py. Do not edit.',
             '.TH STEPDOWN 1 "" "Stepdown" "User Commands"',
             ".SH NAME", "stepdown \\- stop, restart and administer Apache Kafka and Stepdown brokers",
             ".SH SYNOPSIS", "\\fBstepdown\\fR \\fISUBCOMMAND\\fR [\\fIOPTIONS\\fR | \\fB\\-\\-help\\fR]",
             ".br", "\\fBstepdown \\-\\-version\\fR"]
    for title, body in re.findall(r"(?ms)^## (.*?)\n(.*?)(?=^## |\Z)", markdown):
        lines += [".SH " + escape("DESCRIPTION" if title == "Subcommands" else title.upper()), *section(body)]
    lines += [".SH SEE ALSO", ".BR stepdown\\-broker (8),", ".BR stepdown\\-sidecar (8),", ".BR systemd.service (5)"]
    return re.sub(r"(?m)^(\.S[HS] .*\n)\.PP\n", r"\1", "\n".join(lines) + "\n")


def with_keys(page: str, keys: list[tuple[str, str, str]]) -> str:
    """Replace the keys between the two marks of a man page."""
    before, after = re.split(r'(?s)(?<=\.\\" keys: begin\n).*(?=\.\\" keys: end)', page)
    return before + "".join(f'.TP\n.BR {escape(name)} " ({escape(kind)})"\n{escape(text)}\n'
                            for name, kind, text in keys) + after
