#!/usr/bin/env python3
"""--help, the manual page and the shell's completion say the same of every verb: its options and exit statuses, no
fewer and no more. What the old tools took is still taken (R43–R63).

Usage: test_reference_cli.py STEPDOWN MANUAL_PAGE [unittest options]
"""

import re
import shlex
import subprocess
import sys
import unittest
from pathlib import Path

from tools import FAILED, OK, USAGE, ToolCase

LOG = "[2013-04-01 10:00:00,123] TRACE Broker 1 cached leader info for partition [t,0] (state.change.logger)\n"

# Options of the tools of Kafka 0.8 (R43–R63, §1.7), each with a value that it took; None: none.
OLD_TOOLS = {
    "ShutdownBroker": (["shutdown-broker"], {
        "zookeeper": "h:2181/chroot", "broker": "2", "num.retries": "3", "retry.interval.ms": "60"}),
    "PreferredReplicaLeaderElectionCommand": (["preferred-election"], {
        "zookeeper": "h:2181", "path-to-json-file": "f.json"}),
    "ListTopicCommand": (["topics", "list"], {
        "zookeeper": "h:2181", "topic": "t", "under-replicated-partitions": None, "unavailable-partitions": None}),
    "CreateTopicCommand": (["topics", "create"], {
        "zookeeper": "h:2181,i:2181", "topic": "t", "replica-assignment-list": "1:2"}),
    "AddPartitionsCommand": (["partitions", "add"], {
        "zookeeper": "h:2181", "topic": "t", "partition": "4", "replica-assignment-list": "1:2"}),
    "ReassignPartitionsCommand": (["reassign"], {
        "zookeeper": "h:2181", "manual-assignment-json-file": "f.json", "topics-to-move-json-file": "f.json",
        "broker-list": "0,1,2", "execute": None, "status-check-json-file": "f.json"}),
    "StateChangeLogMerger": (["state-changes"], {
        "logs": "a,b", "logs-regex": "d/.*", "topic": "t", "partitions": "0,1", "start-time": "2013-04-01 10:00:00,000",
        "end-time": "2013-04-01 10:00:00,000"}),
}


def table(text):
    """The exit statuses that a help text ends with, and what it says of them."""
    rows = text.partition("\nexit status:\n")[2].replace("\n       ", " ").splitlines()
    return {int(row.split()[0]): row.split(None, 1)[1] for row in rows}


def section(text, title):
    return text.partition(f"\n{title}:\n")[2].partition("\n\n")[0]


def plain(roff):
    """A tag or sentence without its macros and quotes, in one line."""
    words = " ".join(re.sub(r"^\.[A-Z]+ ", "", line) for line in roff.splitlines())
    return " ".join(words.replace("\\", "").replace('"', "").split())


class Manual:
    """The page by sections: tags of .TP paragraphs, and what follows each."""

    def __init__(self, path):
        parts = re.split(r"^\.SH (.*)\n", path.read_text(), flags=re.MULTILINE)
        self.sections = {plain(name): text for name, text in zip(parts[1::2], parts[2::2])}

    def tags(self, section):
        return re.findall(r"^\.TP\n(.*)\n((?:(?!\.(?:TP|PP|SS|SH)).*\n)*)", self.sections.get(section, ""), re.MULTILINE)

    def options(self, section):
        return {name for tag, _ in self.tags(section) for name in re.findall(r"--([a-z0-9.-]+)", plain(tag))}

    def statuses(self, section):
        return {int(m[1]): plain(text) for tag, text in self.tags(section) if (m := re.match(r"(\d+)\b", plain(tag)))}


class Reference(ToolCase):
    manual = None

    def setUp(self):
        super().setUp()
        self.help = self.run_tool("--help").out
        self.verbs = re.findall(r"^  ([a-z-]+) ", self.help.partition("\nexamples:\n")[0], re.MULTILINE)
        self.assertGreater(len(self.verbs), 10)

    def each_verb(self, check):
        """Call check(verb, its help, its options) for all, and name those that fail."""
        for verb in self.verbs:
            with self.subTest(verb=verb):
                r = self.run_tool(verb, "--help")
                self.expect(r, OK, err="")
                self.assertTrue(r.out.startswith(f"usage: stepdown {verb} "))
                check(verb, r.out, set(re.findall(r"^  --([a-z0-9.-]+)", r.out, re.MULTILINE)))

    def test_the_manual_page_has_a_section_for_each_verb_with_its_options(self):
        self.each_verb(lambda verb, _, options: self.assertEqual(
            self.manual.options(verb.upper()), options - {"help"},
            f"section {verb.upper()} of the manual page, and stepdown {verb} --help"))
        listed = [plain(tag).split()[0] for tag, _ in self.manual.tags("DESCRIPTION")]
        self.assertEqual(listed, self.verbs)

    def test_help_fits_a_terminal(self):
        def check(_verb, text, _options):
            self.assertEqual([line for line in text.splitlines() if len(line) > 80], [])

        check(None, self.help, None)
        self.each_verb(check)

    def test_every_subcommand_has_examples_whose_options_parse(self):
        def check(verb, text, _):
            examples = section(text, "examples").splitlines()
            self.assertTrue(examples)
            for example in examples:
                words = shlex.split(example, comments=True)
                self.assertEqual(words[:2], ["stepdown", verb])
                self.expect(self.run_tool(*words[1:], "--help"), OK, err="")

        self.each_verb(check)

    def test_subcommands_are_grouped_as_in_the_manual_page(self):
        tasks = re.findall(r"(?m)^\.SS (.*)\n\.TP\n(.*)", self.manual.sections["DESCRIPTION"])
        self.assertGreater(len(tasks), 3)
        for title, first in tasks:
            self.assertEqual(section(self.help, title.lower()).split()[:1], [plain(first)])

    def test_options_are_grouped_and_the_hooks_stand_apart(self):
        hooks = section(self.run_tool("drain", "--help").out, "for stop hooks and unit files")
        self.assertEqual(re.findall(r"(?m)^  --(\S+)", hooks),
                         ["before-stop", "clear-stale", "result-file", "record-exit", "dry-run"])
        self.assertIn("--bootstrap-server", section(self.run_tool("roll", "--help").out, "cluster selection"))

    def test_exit_statuses_are_one_table(self):
        """A verb has statuses of the table only; where it says more of one, so does its section."""
        general = table(self.help)
        page = self.manual.statuses("EXIT STATUS")
        self.assertEqual({k: v.lower().rstrip(".") for k, v in page.items()}, {k: v.lower() for k, v in general.items()})

        def check(verb, text, _):
            own = table(text)
            self.assertLessEqual({OK, FAILED, USAGE}, set(own))
            self.assertLessEqual(set(own), set(general))
            self.assertEqual(set(self.manual.statuses(verb.upper())), {k for k, v in own.items() if v != general[k]})

        self.each_verb(check)

    def test_completion_has_the_same(self):
        script = self.run_tool("completion", "bash").out
        path = self.file("completion.bash", script)
        words = ["stepdown ''", *(f"stepdown {v} --" for v in self.verbs)]
        lines = "".join(f"COMP_WORDS=({w}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _stepdown; echo \"${{COMPREPLY[*]}}\"\n"
                        for w in words)
        out = subprocess.run(["bash", "-c", f"source {path}\n{lines}"], capture_output=True, text=True, check=True,
                             timeout=30).stdout.splitlines()
        self.assertEqual(out[0].split(), [*self.verbs, "--help", "--version"])
        completed = dict(zip(self.verbs, out[1:], strict=True))
        self.each_verb(lambda verb, _, options: self.assertEqual(
            {w.removeprefix("--") for w in completed[verb].split()}, options))

    def test_completion_knows_actions_files_and_values(self):
        path = self.file("completion.bash", self.run_tool("completion", "bash").out)
        for words, expected in ((("stepdown", "re"), {"reassign", "rebalance", "recover-metadata", "restart"}),
                                (("stepdown", "topics", ""), {"list", "describe", "create", "alter", "delete"}),
                                (("stepdown", "shutdown-broker", "--num"), {"--num-retries"}),
                                (("stepdown", "topics", "list", "--topic", ""), set()),
                                (("stepdown", "reassign", "--manual-assignment-json-file", str(path)[:-4]),
                                 {str(path)})):
            with self.subTest(words=words):
                line = (f"source {path}; COMP_WORDS=({' '.join(repr(w) for w in words)}); "
                        f"COMP_CWORD={len(words) - 1}; _stepdown; printf '%s\\n' \"${{COMPREPLY[@]}}\"")
                out = subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=True, timeout=20)
                self.assertEqual({w.strip() for w in out.stdout.splitlines() if w.strip()}, expected)
        self.expect(self.run_tool("completion", "fish"), USAGE, "", ["specify the shell: bash"])

    def test_zsh_completes_when_the_tab_key_is_pressed(self):
        path = self.file("_stepdown", self.run_tool("completion", "zsh").out)
        for load in (f"fpath=({path.parent} $fpath); compinit -u -D", f"compinit -u -D; source {path}"):
            typed = f"""autoload compinit; {load}; stepdown() {{ print "got $*" }}
stepdown topi\talt\t--under-m\t--command-config {path.parent}/_step\t
exit
"""
            out = subprocess.run(["zsh", "-fc", 'zmodload zsh/zpty; zpty z zsh -f; zpty -r z x "*[#%] *"; '
                                  'zpty -wn z $1; zpty -r z', "-", typed], capture_output=True, text=True, timeout=60)
            self.assertIn(f"got topics alter --under-min-isr-partitions --command-config {path}", out.stdout)

    def test_json_is_one_document_though_the_command_line_is_wrong(self):
        def check(verb, _, options):
            if "json" not in options:
                return
            for args in (("--json", "--no-such-option"), ("--no-such-option", "--json"), ("too", "--json", "many", "words")):
                r = self.run_tool(verb, *args)
                self.refused(r, USAGE, ["stepdown"] if "--no-such-option" in args else [])
                self.assertEqual(r.err.count("\n"), 1)

        self.each_verb(check)

    def test_a_full_disk_is_no_success(self):
        for args in (["--help"], ["completion", "bash"], ["state-changes", "--json", "--logs", self.file("l", LOG)]):
            with self.subTest(args=args), open("/dev/full", "w", encoding="utf-8") as full:
                r = subprocess.run([self.stepdown, *args], stdout=full, stderr=subprocess.PIPE, text=True, timeout=20,
                                   check=False)
                self.assertEqual((r.returncode, r.stderr),
                                 (FAILED, "stepdown: cannot write to standard output: No space left on device\n"))

    def test_the_old_tools_options_are_taken_with_dots_and_with_dashes(self):
        """Options are read in order: whoever comes as far as --help has taken those before it."""
        for tool, (words, options) in OLD_TOOLS.items():
            for option, value in options.items():
                for spelling in {option, option.replace(".", "-"), option.replace("-", ".")}:
                    given = [f"--{spelling}"] if value is None else [f"--{spelling}", value]
                    for form in (given, ["=".join(given)]):
                        with self.subTest(tool=tool, form=form):
                            r = self.run_tool(*words, *form, "--help")
                            self.expect(r, OK, err="")
                            self.assertTrue(r.out.startswith(f"usage: stepdown {words[0]} "))

    def test_a_misspelt_option_is_refused(self):
        for name in ("--num..retries", "--num.retrie", "--num_retries", "--num.retries.x", "--."):
            with self.subTest(name=name):
                self.expect(self.run_tool("shutdown-broker", name, "1", "--help"), USAGE, "", [f"unknown option '{name}'"])


if __name__ == "__main__":
    ToolCase.stepdown, Reference.manual = sys.argv[1], Manual(Path(sys.argv[2]))
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
