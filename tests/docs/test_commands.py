"""Documented commands parse, use existing subcommands and flags, and run on a local cluster.

tests/cluster/test_readme.py runs the README, and test_dev.py the quickstart. tests/systemd/test_installed.py runs the
blocks that need systemd.
"""

import functools
import os
import re
import subprocess
import tempfile
import unittest

import cluster
from pages import ROOT, blocks, pages, prose, sources

PROGRAMS = {"stepdown": "sidecar/cli", "stepdown-broker": "broker", "stepdown-sidecar": "sidecar"}
SCRIPTS = r"\./check|\./demo|tests/bench/\w+|tests/faults/run|tests/support/cluster"
INVOCATION = re.compile(
    rf"(?m)(?:^|[|;&(] *|until |-- |^(?:chrt|nice) \S+ \S+ )({'|'.join(PROGRAMS)}|{SCRIPTS}) ([^|;&)#\n]*)"
)
FLAG = re.compile(r"(?<![\w-])--[a-z](?:[\w.-]*\w)?")


def run(command, cwd=ROOT):
    build = cluster.find_build()
    path = ":".join([*(f"{build}/{folder}" for folder in PROGRAMS.values()), os.environ["PATH"]])
    result = subprocess.run(command, cwd=cwd, env=os.environ | {"PATH": path}, stdin=subprocess.DEVNULL,
                            capture_output=True, text=True, timeout=300, check=False)
    if result.returncode:
        raise AssertionError(f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def scripts(text):
    """The blocks of commands. In a console block, a line is output unless it has a prompt or continues a command."""
    typed = re.compile(r"(?m)^[$#] ((?:.*(?:\\|\||&&)\n)*.*\n)")
    return blocks(text, "sh") + ["".join(typed.findall(block)) for block in blocks(text, "console")]


@functools.cache
def help_text(*command):
    return run([*command, "--help"])


def unknown_words(program, arguments):
    """Return the subcommand or flags that the program's help does not list."""
    command = [program]
    if program in ("stepdown", "tests/bench/versus_kafka") and arguments[:1].islower():
        command.append(arguments.split()[0])
        if not re.search(rf"(?m)(^ +|[{{,]){command[1]}[ ,}}]", help_text(program)):
            return {command[1]}
    if program == "./demo" and "--kafka" in arguments.split():
        command.append("--kafka")
    return set(FLAG.findall(arguments)) - set(FLAG.findall(help_text(*command)))


class Syntax(unittest.TestCase):
    def test_shell_blocks_parse(self):
        for name, text in pages().items():
            for script in scripts(text):
                with self.subTest(name):
                    run(["bash", "-n", "-c", script])

    def test_unknown_subcommands_and_flags_are_detected(self):
        self.assertEqual(unknown_words("stepdown", "drian"), {"drian"})
        self.assertEqual(unknown_words("stepdown", "drain --wait --wai"), {"--wai"})

    def test_subcommands_and_flags_exist(self):
        checked = 0
        for name, text in (pages() | {"alerts": sources()["docs/monitoring/alerts.yaml"]}).items():
            inline = re.findall(r"`([^`]+)`", prose(text)) + re.findall(r"(?m)^    (stepdown .*)", text)
            for snippet in scripts(text) + blocks(text, "") + inline:
                unquoted = re.sub(r"""'[^']*'|"(?!\$\()[^"\n]*"|\\\n""", " ", snippet)
                for program, arguments in INVOCATION.findall(unquoted):
                    checked += 1
                    with self.subTest(f"{name}: {program} {arguments}"):
                        self.assertEqual(unknown_words(program, arguments), set())
        self.assertGreater(checked, 80)


class LocalCluster(unittest.TestCase):
    def shell(self, script):
        return run(["bash", "-euo", "pipefail", "-c", f"{self.environment}\n{script}"], cwd=self.folder)

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="stepdown-docs-"))
        self.where = ["--dir", f"{self.folder}/cluster"]
        run(["tests/support/cluster", "up", "--brokers", "4", *self.where])
        self.addCleanup(run, ["tests/support/cluster", "down", *self.where])
        self.environment = run(["tests/support/cluster", "env", *self.where])
        self.shell("stepdown topics create orders --replica-assignment-list 1:2:3,2:3:1,3:1:2,1:3:2")

    def test_scaling_commands_add_and_retire_a_broker(self):
        add, factor, remove = (b for b in blocks(pages()["docs/operating/scaling.md"], "sh") if "kubectl" not in b)
        self.assertIn("The rebalance is complete", self.shell(add))
        self.assertIn("reassigned 0 partition(s)", self.shell(factor))
        self.assertRegex(self.shell("stepdown topics list orders"), r"replicas: [\d,]*4")

        stop = f"'{ROOT}/tests/support/service {' '.join(self.where)} stop 4'"
        remove, replaced = re.subn(r"'ssh [^']*'", stop, remove)
        self.assertEqual(replaced, 1)
        self.assertIn("Broker 4 is retired", self.shell(remove))
