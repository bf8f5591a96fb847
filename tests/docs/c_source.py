"""Reads log events, metrics and the constant tables from the C sources, for generate.py.

It relies on the formatting conventions of this tree, and is no C parser.
"""

import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STRING = r'"(?:[^"\\\n]|\\.)*"'
TOKEN = re.compile(rf"{STRING}|'(?:\\.|[^'])'|/\*.*?\*/|.", re.S)


@dataclass
class Event:
    path: str
    name: str
    level: str
    messages: list[str]  # empty if the program composes the message
    fields: list[str]
    message_id: str


@functools.cache
def files() -> dict[str, str]:
    """Map each path to its text, with the file's string macros expanded and adjacent strings joined."""
    def prepare(text: str) -> str:
        text = text.replace("\\\n", "\n")
        macros = dict(re.findall(rf"(?m)^#define (\w+)\s+({STRING})$", headers + text))
        text = re.sub(rf"{STRING}|'.'|\b[A-Z_]+\b", lambda m: macros.get(m[0], m[0]), text)
        return re.sub(rf"'.'|{STRING}(?:\s+{STRING})*", lambda m: re.sub(r'(?<!\\)"\s+"', "", m[0]), text)

    headers = "".join(path.read_text(encoding="utf-8") for path in sorted(ROOT.glob("broker/zk/*.h")))
    return {str(path.relative_to(ROOT)): prepare(path.read_text(encoding="utf-8"))
            for folder in ("broker", "sidecar") for path in sorted((ROOT / folder).rglob("*.c"))}


def strings(code: str) -> list[str]:
    return [re.sub(r"\\(.)", r"\1", literal[1:-1]) for literal in re.findall(STRING, code)]


def arguments(text: str, opening: str) -> Iterator[tuple[re.Match[str], list[str]]]:
    """Yield each match of @opening, which ends with a bracket, and the items up to the closing bracket."""
    for match in re.finditer(opening, text):
        depth, items = 1, [""]
        for token in (m[0] for m in TOKEN.finditer(text, match.end())):
            depth += (token in ("(", "[", "{")) - (token in (")", "]", "}"))
            if depth == 0:
                break
            if token == "," and depth == 1:
                items.append("")
            else:
                items[-1] += token
        yield match, [item.strip() for item in items]


def table(path: str, prefix: str) -> dict[str, list[str]]:
    """The rows `[PREFIX_NAME] = {...}` of a file."""
    return {match[1]: items for match, items in arguments(files()[path], rf"\[({prefix}_\w+)\] =\s*\{{")}


def constant_texts(expression: str) -> list[str]:
    """The values of a string, or of a choice between strings. Empty if any of them is computed."""
    is_constant = re.fullmatch(r"(?:[^?$]*\?\s*\$\s*:\s*)*\$", re.sub(STRING, "$", expression))
    return strings(expression) if is_constant else []


def field_names(code: str, text: str) -> list[str]:
    """@code may take its fields from a macro or an array in the rest of the file, @text."""
    code = re.sub(r"\b[A-Z_]+_FIELDS\b", lambda m: text.partition(f"#define {m[0]}")[2].partition("\n\n")[0], code)
    code = re.sub(r"^fields$", lambda _: text.partition("slog_field fields[] =")[2].partition(";")[0], code)
    return [name or "error" for name in re.findall(r'SL_(?:STR|INT)\("(\w+)"|SL_ERR\(', code)]


def events() -> Iterator[Event]:
    """One for each place that logs an event, except at the level debug."""
    for path, text in files().items():
        for match, items in arguments(text, r"\bslog_(error|warning|notice|info|emit)\("):
            level, (name, message, *rest) = ("varies", items[1:]) if match[1] == "emit" else (match[1], items)
            fields = field_names(", ".join(rest), text)
            if name == "e->name":  # the events of a drain are rows of a table
                for row in re.findall(r'struct event \w+ = \{"(.*)", "(.*)", SLOG_(\w+)\}', text):
                    yield Event(path, row[0], row[2].lower(), [], fields, row[1])
            names, messages = strings(name), constant_texts(message)
            message_id = "".join(re.findall(r'SL_MESSAGE_ID\("(\w+)"', " ".join(rest)))
            for i, one in enumerate(names):
                yield Event(path, one, level, messages[i:i + 1] if names[1:] else messages, fields, message_id)


def metrics() -> Iterator[tuple[str, str, str, str]]:
    """Yield the path, name, type and help text of each metric. The help text is the string after the name."""
    for path, text in files().items():
        prefix = "(?:stepdown|process)" if path.endswith("process_metrics.c") else "stepdown"
        for match in re.finditer(rf'"({prefix}_\w+)",[^";]*({STRING})', text):
            is_histogram = re.search(r'HISTOGRAM[^";]*$', text[max(match.start() - 200, 0):match.start()])
            kind = "histogram" if is_histogram else "counter" if match[1].endswith("_total") else "gauge"
            yield path, match[1], kind, strings(match[2])[0]


def doctor_checks() -> list[str]:
    names = set(re.findall(r'\{"(\w+)", examine_', files()["sidecar/driver/kafka/examine.c"]))
    for text in files().values():
        names.update(name for _, items in arguments(text, r"\bfindings_add\(") for name in strings(items[1]))
    return sorted(names)


def api_versions() -> list[tuple[str, str, str]]:
    """The name, and the lowest and highest version that the broker serves."""
    return re.findall(r'API\(\w+,\s+"(\w+)",\s+-?\d+,\s+-?\d+,\s+(\d+),\s+(\d+)', files()["broker/wire/api.c"])
