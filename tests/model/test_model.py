"""The model of one partition (partition.pml), checked by spin: what must hold holds within the bound, and with any one
guard taken away the checker finds a violation (R87, F4). And README.md names guards, functions and tests that
exist.

The bound here keeps the run short; STEPDOWN_MODEL="RECORDS=2 EPOCHS=4 FAULTS=3" tries another one on the whole model.
"""

import concurrent.futures
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
MODEL = Path(__file__).resolve().parent / "partition.pml"
DOCUMENT = MODEL.with_name("README.md")

BOUND = os.environ.get("STEPDOWN_MODEL", "RECORDS=1 EPOCHS=3 FAULTS=2").split()
SHORT = ["RECORDS=1", "EPOCHS=3", "FAULTS=2"]
# Which invariant breaks without the guard; the shortest way to it is found breadth first.
BREAKS = {
    "NO_VERSION": "I1 or I2",
    "NO_FENCE": "I1 or I2",
    "NO_ISR_FIRST": "I1",
    "NO_FETCH_EPOCH": "I1",
    "NO_STEP_DOWN": "I1 or I2",
    "NO_BROKER_EPOCH": "I1",
    "NO_EPOCH_START": "I1",
    "NO_EPOCH_CUT": "I1",
    "NO_ISR_ELECTION": "I1",
    "NO_LEASE": "I3",
    "NO_QUORUM": "I3",
    "NO_PROOF": "I3",
}
SHALLOW = {"NO_LEASE", "NO_QUORUM", "NO_PROOF"}  # a few steps deep: depth first it would be passed by

RECOVERY = MODEL.with_name("recovery.pml")
RECOVERY_SHORT = ["RECORDS=1", "EPOCHS=3", "FAULTS=3"]
RECOVERY_GUARDS = re.findall(r"#ifn?def (NO_\w+)", RECOVERY.read_text())

DAMAGE = MODEL.with_name("damage.pml")
DAMAGE_GUARDS = re.findall(r"#ifdef (NO_\w+)", DAMAGE.read_text())

CONTENT = MODEL.with_name("content.pml")
CONTENT_GUARDS = re.findall(r"#ifdef (NO_\w+)", CONTENT.read_text())

TRANSFER = MODEL.with_name("transfer.pml")
TRANSFER_GUARDS = re.findall(r"#ifdef (NO_\w+)", TRANSFER.read_text())

RESTORE = MODEL.with_name("restore.pml")
RESTORE_GUARDS = re.findall(r"#ifn?def (NO_\w+)", RESTORE.read_text())


def check(name, defines, breadth_first=False, model=MODEL):
    """(errors, states, the checker's words) of one run."""
    with tempfile.TemporaryDirectory(prefix="stepdown-model-") as d:
        options = [f"-D{x}" for x in defines]

        def run(*command, timeout=600):
            r = subprocess.run(command, cwd=d, capture_output=True, text=True, timeout=timeout, stdin=subprocess.DEVNULL)
            return r.stdout + r.stderr

        said = run("spin", "-a", *options, str(model))
        if not (Path(d) / "pan.c").exists():
            raise AssertionError(f"{name}: spin does not take the model: {said}")
        memory = "-DMEMLIM=8000" if "STEPDOWN_MODEL" in os.environ else "-DMEMLIM=2000"
        said = run("gcc", "-O1", "-w", "-DSAFETY", "-DCOLLAPSE", "-DVECTORSZ=2048", memory,
                   *(["-DBFS"] if breadth_first else []), "-o", "pan", "pan.c")
        if not (Path(d) / "pan").exists():
            raise AssertionError(f"{name}: gcc does not take the checker: {said}")
        said = run("./pan", "-m20000", timeout=7200)
        errors, states = re.search(r"errors: (\d+)", said), re.search(r"(\d+) states, stored", said)
        incomplete = "not completed" in said or "max search depth too small" in said  # the first also after an error
        if not errors or not states or (incomplete and errors[1] == "0"):
            raise AssertionError(f"{name}: the search did not come to its end: {said}")
        if int(errors[1]) and (Path(d) / f"{model.name}.trail").exists():
            said += run("spin", "-t", *options, "-k", f"{model.name}.trail", str(model))
        return int(errors[1]), int(states[1]), said


@unittest.skipUnless(shutil.which("spin") and shutil.which("gcc"), "spin is not installed")
class Model(unittest.TestCase):
    def test_every_invariant_holds_and_every_guard_is_needed(self):
        runs = {"whole": (BOUND, False), "a session closed by somebody else": ([*SHORT, "KILL"], False)}
        runs.update({guard: ([*SHORT, guard], guard in SHALLOW) for guard in BREAKS})
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            results = {name: pool.submit(check, name, *run) for name, run in runs.items()}
        for name, result in results.items():
            with self.subTest(name):
                errors, states, said = result.result()
                print(f"model: {name}: {states} states, {errors} errors", flush=True)
                if name in BREAKS:
                    self.assertEqual(errors, 1, f"without this guard {BREAKS[name]} should break; is the model too lax?")
                    self.assertIn("assertion violated", said)
                else:
                    self.assertEqual(errors, 0, said)

    def test_recovery_loses_nothing_and_needs_every_guard(self):
        runs = {"whole": BOUND if "STEPDOWN_MODEL" in os.environ else RECOVERY_SHORT,
                "old controller": [*RECOVERY_SHORT, "OLD_CONTROLLER"]}
        runs.update({guard: [*RECOVERY_SHORT, guard] for guard in RECOVERY_GUARDS})
        runs["NO_KEEP"].append("OLD_CONTROLLER")
        for name, defines in runs.items():
            with self.subTest(name):
                errors, states, output = check(name, defines, model=RECOVERY)
                print(f"recovery model: {name}: {states} states, {errors} errors", flush=True)
                self.assertEqual(errors, int(name in RECOVERY_GUARDS), output)
                self.assertEqual("assertion violated" in output, name in RECOVERY_GUARDS, output)

    def assert_needs_every_guard(self, model, guards, bound):
        for name in ["WHOLE", *guards]:
            with self.subTest(name):
                errors, states, output = check(name, [*bound, name], model=model)
                print(f"{model.stem} model: {name}: {states} states, {errors} errors", flush=True)
                self.assertEqual(errors, int(name in guards), output)
                self.assertEqual("assertion violated" in output, name in guards, output)

    def test_damage_does_not_spread_and_needs_every_guard(self):
        self.assert_needs_every_guard(DAMAGE, DAMAGE_GUARDS, ["FAULTS=5"])

    def test_replicas_in_sync_have_the_same_content_and_need_every_guard(self):
        self.assert_needs_every_guard(CONTENT, CONTENT_GUARDS, ["FAULTS=3"])

    def test_a_planned_leader_change_loses_nothing_and_needs_every_guard(self):
        self.assert_needs_every_guard(TRANSFER, TRANSFER_GUARDS, [])

    def test_a_restored_zookeeper_costs_no_record_and_needs_every_guard(self):
        self.assert_needs_every_guard(RESTORE, RESTORE_GUARDS, [])

    def test_the_model_and_this_file_know_the_same_guards(self):
        self.assertEqual(set(re.findall(r"#\s*(?:ifdef|if defined\() ?\(?(NO_\w+)", MODEL.read_text())), set(BREAKS))


class Document(unittest.TestCase):
    def test_what_the_document_names_exists(self):
        text = DOCUMENT.read_text()
        for guard in [*BREAKS, *RECOVERY_GUARDS, *DAMAGE_GUARDS, *CONTENT_GUARDS, *TRANSFER_GUARDS, *RESTORE_GUARDS]:
            self.assertIn(f"`{guard}`", text)
        named = re.findall(r"`([\w./]+\.(?:c|h|py|pml|md))`((?:\s+`\w+(?:\(\))?`)*)", text)
        self.assertGreater(len(named), 30)
        for path, names in named:
            file = ROOT / path
            self.assertTrue(file.exists(), path)
            for name in re.findall(r"`(\w+)(?:\(\))?`", names):
                self.assertRegex(file.read_text(), rf"\b{name}\b", f"{name} in {path}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
