"""The stages of ./check: what each one runs, in which phase, and in which modes."""

import enum
import os
from dataclasses import dataclass, replace
from pathlib import Path

import results
from jobs import PYTHON, ROOT, Job


class Phase(enum.Enum):
    """Phases never overlap, so that builds cannot starve a timing-sensitive test."""

    BUILD = "downloads and builds"
    COMPUTE = "CPU-bound checks"
    UNIT = "unit tests"
    END_TO_END = "end-to-end tests"
    ALONE = "tests that need the whole machine"
    LONG = "long end-to-end tests"


MODES = ("quick", "default", "all")
DEFAULT, ALL_ONLY, QUICK_ONLY = ("default", "all"), ("all",), ("quick",)


@dataclass
class Stage:
    name: str
    title: str
    phase: Phase
    modes: tuple[str, ...]
    jobs: list[Job]
    needs: tuple[str, ...] = ("build-gcc",)  # stages of the BUILD phase
    may_skip: bool = True


SETUP = "tests/support/setup"
SANITIZERS = {
    "ASAN_OPTIONS": "detect_leaks=1:abort_on_error=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    # ZooKeeper's client leaks the completions that are pending when it closes (ZOOKEEPER-3868).
    "LSAN_OPTIONS": f"suppressions={ROOT}/tests/support/lsan.supp:print_suppressions=0",
    "TSAN_OPTIONS": f"suppressions={ROOT}/tests/support/tsan.supp:exitcode=66",
}
# More network threads than two CPUs get by default, so that the sanitizers see them interact.
SANITIZED_CLUSTER = {**SANITIZERS, "STEPDOWN_NUM_NETWORK_THREADS": "3"}
# TSan crashes in librdkafka's threads.
PLAIN_LOADGEN = {"STEPDOWN_LOADGEN": f"{ROOT}/build/tests/support/loadgen"}
BUILD_TYPES = {
    "plain": "--buildtype=plain", "debug": "--buildtype=debug", "release": "--buildtype=release",
    "minsize": "--buildtype=minsize", "O0": "-Doptimization=0", "ndebug": "-Db_ndebug=true",
}
REAL_KUBERNETES = ("test_chart", "test_real", "test_real_helm", "test_real_kafka", "test_roll")

# Approximate seconds of the slow files, from the last line of their logs. They affect only the starting order.
EXPECTED_S = {
    "cluster/test_kills": 100, "cluster/test_recovery": 50, "cluster/test_outage": 90, "cluster/test_sessions": 85,
    "cluster/test_disks": 75, "cluster/test_lifecycle": 70, "cluster/test_roll": 90, "cluster/test_slot": 70,
    "cluster/test_controller_faults": 60, "kubernetes/test_pod_life": 120, "peers/test_kafka_peer": 120,
    "systemd/test_faults": 120, "systemd/test_stop": 90, "systemd/test_installed": 50, "systemd/test_restart_all": 90,
    "systemd/test_without_zookeeper": 50, "systemd/test_together": 40, "cluster/test_protocol": 40,
    "clients/test_debian": 50, "cluster/test_securing": 40, "cluster/test_authorization": 40,
    "kafka/test_restart": 130, "clients/test_tools": 160, "kafka/test_faults": 1500, "kafka/test_layouts": 240,
    "kafka/test_hosts": 190, "kafka/test_stops": 170,
}
# Files, or else directories, that run several clusters or JVMs, or that keep a CPU busy.
SLOTS = {"faults/test_faults": 3, "hostile/test_floods": 2, "soak/test_soak": 2, "peers": 2, "kafka": 2,
         "kafka/test_streams": 3, "clients": 2, "clients/test_debian": 1}


def build(directory, *options, cc="gcc"):
    return [Job("build", [SETUP, "build", directory, *options], {"CC": cc}, expected_s=60)]


def meson(directory, suite, without=None):
    name = f"{suite}-without-{without}" if without else suite
    command = ["meson", "test", "-C", directory, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier=4",
               "--num-processes=4", f"--logbase={name}", f"--suite={suite}"]
    command += [f"--no-suite={without}"] if without else []
    env = {**SANITIZERS, "MALLOC_PERTURB_": "165"}  # meson would choose a random byte
    if suite == "lint":
        env["PATH"] = f"{os.environ['PATH']}:{ROOT}/build/tools:{ROOT}/build/kubernetes"
    return [Job(suite, command, env, results.from_meson, ROOT / directory / f"meson-logs/{name}.json", slots=2)]


def python(folder, only=None, without=(), directory="build", env=None, in_memory=True):
    """One job per test file in tests/FOLDER."""
    names = only or sorted(path.stem for path in (ROOT / "tests" / folder).glob("test_*.py"))
    env = {"STEPDOWN_BUILD": str(ROOT / directory), "PYTHONPATH": str(ROOT / "tests/support"), **(env or {})}
    return [Job(name, [PYTHON, "tests/gate/run_unittest.py", f"tests/{folder}/{name}.py"], env, results.from_unittest,
                expected_s=EXPECTED_S.get(f"{folder}/{name}", 0), in_memory=in_memory,
                slots=SLOTS.get(f"{folder}/{name}", SLOTS.get(folder, 1)))
            for name in names if name not in without]


def build_stages():
    def stage(name, title, jobs, modes=()):
        return Stage(name, title, Phase.BUILD, modes, jobs, needs=())

    sanitized = ["-Doptimization=1", "-Dc_args=-g1"]  # reports need only line numbers
    prepare, support = [PYTHON, "tests/gate/prepare.py"], {"PYTHONPATH": "tests/support:tests/upgrade:tests/kubernetes"}
    return [
        stage("build-gcc", "gcc with -Werror", build("build", "-Doptimization=2", "-Dwerror=true")),
        # Sanitizers make gcc report false warnings.
        stage("build-asan", "gcc with ASan and UBSan",
              build("build-asan", "-Db_sanitize=address,undefined", "-Dwerror=false", *sanitized)),
        stage("build-tsan", "clang with TSan",
              build("build-tsan", "-Db_sanitize=thread", "-Dwerror=true", *sanitized, cc="clang")),
        stage("build-fuzz", "the libFuzzer targets", [Job("build", [SETUP, "fuzz", "build-fuzz", "-Dwerror=true"])]),
        stage("build-release", "the last release, from git", [Job("build", [*prepare, "release"], support)]),
        stage("build-packages", "the Debian packages", [Job("build", ["units/debian/build"], slots=2)]),
        stage("fetch-kafka", "Apache Kafka's jars", [Job("fetch", [SETUP, "kafka"])]),
        stage("fetch-kafka-4", "the same for Kafka 4.4", [Job("fetch", [SETUP, "kafka", "--4.4"])]),
        stage("fetch-kafka-apps", "the same for Kafka Streams, Connect and MirrorMaker 2",
              [Job(name, [SETUP, "kafka", f"--{name}"]) for name in ("apps", "mirror")]),
        stage("fetch-clients", "clients from their registries", [Job("fetch", ["tests/clients/install"])]),
        stage("fetch-schemas", "the Kubernetes API schemas", [Job("fetch", [*prepare, "schemas"], support)]),
        stage("fetch-promtool", "promtool, for the lint stage", [Job("fetch", [SETUP, "promtool"])], ALL_ONLY),
        stage("build-images", "the container images",
              [Job("build", ["manifests/build-image", "build/images"], slots=2, timeout_s=3600)]),
        stage("fetch-kubernetes", "the Kubernetes programs", [Job("fetch", [SETUP, "kubernetes"], timeout_s=7200)]),
    ]


def program_stages():
    compute, unit, asan, tsan = Phase.COMPUTE, Phase.UNIT, ("build-asan",), ("build-tsan",)
    fuzz = Job("fuzz", [PYTHON, "tests/support/fuzzing.py"], count=results.from_fuzzers, slots=0, timeout_s=3600)
    # Like the fuzzers, these builds use only the CPU time that the long tests leave.
    types = [Job(name, ["sh", "-c", f'nice -n 19 {SETUP} build "$TMPDIR/build" -Dwerror=true {option}'], {"CC": "gcc"},
                 slots=0, timeout_s=3600) for name, option in BUILD_TYPES.items()]
    return [
        Stage("lint", "formatting, layering and linters", compute, DEFAULT, meson("build", "lint")),
        Stage("lint-quick", "lint without clang-tidy", compute, QUICK_ONLY, meson("build", "lint", "slow")),
        Stage("model", "the Spin models", compute, DEFAULT, python("model", in_memory=False), ()),
        Stage("sim", "the seeded simulator", compute, DEFAULT, meson("build", "sim")),
        Stage("sim-asan", "the simulator under ASan", compute, DEFAULT, meson("build-asan", "sim"), asan),
        Stage("sim-tsan", "the simulator under TSan", compute, ALL_ONLY, meson("build-tsan", "sim"), tsan),
        Stage("unit", "unit tests and fuzz corpora", unit, DEFAULT, meson("build", "unit")),
        Stage("unit-quick", "unit tests except the slow ones", unit, QUICK_ONLY, meson("build", "unit", "slow")),
        Stage("unit-asan", "unit tests and fuzz corpora under ASan", unit, DEFAULT, meson("build-asan", "unit"), asan),
        Stage("unit-tsan", "unit tests under TSan", Phase.ALONE, ALL_ONLY, meson("build-tsan", "unit"), tsan),
        Stage("fuzz", "exploratory fuzzing", Phase.LONG, ALL_ONLY, [fuzz], ("build-fuzz",)),
        Stage("build-types", "every meson build type", Phase.LONG, ALL_ONLY, types, ()),
    ]


def end_to_end_stages(seed):
    def stage(name, title, jobs, *needs, modes=DEFAULT, may_skip=True):
        return Stage(name, title, Phase.END_TO_END, modes, jobs, ("build-gcc", *needs), may_skip)

    # STEPDOWN_SEED would make this file replay one schedule instead of running all of them.
    replays = ["test_controller_faults"]
    unseeded = {name: value for name, value in seed.items() if name != "STEPDOWN_SEED"}
    cluster = python("cluster", without=replays, env=seed) + python("cluster", replays, env=unseeded)
    return [
        stage("cluster", "clusters of real processes", cluster),
        stage("cluster-quick", "one cluster with real clients", python("cluster", ["test_basics"]), modes=QUICK_ONLY),
        stage("cluster-asan", "a cluster under ASan",
              python("cluster", ["test_basics", "test_securing", "test_transactions"], directory="build-asan",
                     env=SANITIZED_CLUSTER),
              "build-asan"),
        stage("systemd", "hosts with real systemd", python("systemd", env=seed)),
        stage("kubernetes", "the manifests, and pods under a simulated kubelet",
              python("kubernetes", without=REAL_KUBERNETES, env=seed), "fetch-schemas"),
        stage("hostile", "client floods and malformed znodes", python("hostile", env=seed)),
        stage("faults", "fixed fault schedules", python("faults")),
        stage("upgrade", "a rolling upgrade from the last release", python("upgrade", env=seed), "build-release"),
        stage("soak-short", "a soak of a few seconds", python("soak", env=seed)),
        # With --all, the peers stage runs this file.
        stage("mixed", "a mixed cluster with Apache Kafka 3.9", python("peers", ["test_kafka_peer"]), "fetch-kafka",
              modes=("default",), may_skip=False),
        stage("kafka", "the sidecar beside Apache Kafka 4.4", python("kafka", ["test_restart"]), "fetch-kafka-4",
              may_skip=False),
        stage("clients-debian", "consumer groups with Debian's clients", python("clients", ["test_debian"])),
        stage("docs", "the links and commands in the docs", python("docs")),
    ]


def long_stages():
    def stage(name, title, jobs, *needs, may_skip=True, phase=Phase.LONG):
        return Stage(name, title, phase, ALL_ONLY, jobs, ("build-gcc", *needs), may_skip)

    def slow(jobs):
        return [replace(job, timeout_s=3600) for job in jobs]

    def soak(directory, env):
        env = {"STEPDOWN_SOAK_MINUTES": "10", **env}
        jobs = python("soak", ["test_soak"], directory=directory, env=env, in_memory=False)
        return [replace(job, slots=1, expected_s=660) for job in jobs]  # so that one runs beside the heavy jobs

    sanitized = {**SANITIZED_CLUSTER, **PLAIN_LOADGEN}
    programs = Path(os.environ.get("KUBE_BIN_DIR") or ROOT / "build/kubernetes").absolute()
    kube = {"KUBE_BIN_DIR": str(programs), "PATH": f"{os.environ['PATH']}:{programs}"}
    faults = ["tests/faults/run", "--build=build", "--schedules=100", "--jobs=4"]
    return [
        stage("cluster-tsan", "a cluster under TSan",
              python("cluster", ["test_drain", "test_securing", "test_transactions"], directory="build-tsan",
                     env=sanitized), "build-tsan"),
        stage("peers", "every test with Apache Kafka 3.9", slow(python("peers", in_memory=False)), "fetch-kafka"),
        stage("kafka-all", "every other test with Apache Kafka, Streams, Connect and MirrorMaker 2",
              slow(python("kafka", without=["test_restart"])),
              "fetch-kafka", "fetch-kafka-4", "fetch-kafka-apps", may_skip=False),
        stage("clients", "eight clients and Kafka's tools",
              slow(python("clients", without=["test_debian", "test_suites"])), "fetch-clients", may_skip=False),
        # Their timeouts assume an idle machine.
        stage("clients-suites", "three clients' own test suites", slow(python("clients", ["test_suites"])),
              "fetch-clients", may_skip=False, phase=Phase.ALONE),
        # One test of the manifests needs kubectl.
        stage("kubernetes-real", "a real Kubernetes control plane and kubelet",
              python("kubernetes", [*REAL_KUBERNETES, "test_manifests"], env=kube, in_memory=False),
              "build-images", "fetch-kubernetes", "fetch-schemas", "fetch-kafka-4", may_skip=False, phase=Phase.ALONE),
        stage("packages", "the Debian packages in a minimal root and on hosts with real systemd",
              python("packages", in_memory=False), "build-packages", may_skip=False, phase=Phase.ALONE),
        stage("faults-long", "100 random fault schedules", [Job("run", faults, in_memory=True)],
              phase=Phase.ALONE),
        stage("soak", "a ten-minute soak", soak("build", {})),
        stage("soak-asan", "the soak under ASan", soak("build-asan", sanitized), "build-asan"),
        stage("soak-tsan", "the soak under TSan", soak("build-tsan", sanitized), "build-tsan"),
    ]


def table(random_seeds=False):
    fixed = {"STEPDOWN_SEED": os.environ.get("STEPDOWN_SEED", "1"), "STEPDOWN_FIXED_RANDOM": "1"}
    return [*build_stages(), *program_stages(), *end_to_end_stages({} if random_seeds else fixed), *long_stages()]


def select(stages, names):
    """The stages and modes in @names, with the builds they need. Raises ValueError for an unknown name."""
    if unknown := set(names) - {*MODES, *(stage.name for stage in stages)}:
        raise ValueError(f"no such stage: {', '.join(sorted(unknown))}; see ./check --list")
    wanted = {name for s in stages if {s.name, *s.modes} & set(names) for name in (s.name, *s.needs)}
    return [stage for stage in stages if stage.name in wanted]
