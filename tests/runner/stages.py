"""The stages of ./check: what each one runs, in which phase, and in which modes."""

import enum
import json
import os
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

import durations
import inputs
import result_cache
import results
import tiers
from jobs import PYTHON, ROOT, Job, Parts
from tiers import TIERS


class Phase(enum.Enum):
    """Phases never overlap, so that builds cannot starve a timing-sensitive test."""

    BUILD = "downloads and builds"
    COMPUTE = "CPU-bound checks"
    UNIT = "unit tests"
    END_TO_END = "end-to-end tests"
    ALONE = "tests that need the whole machine"
    LONG = "long end-to-end tests"


MODES = ("quick", "default", "ci", "release", "all")
DEFAULT, CI, RELEASE, MONTHLY, QUICK_ONLY = MODES[1:], MODES[2:], MODES[3:], MODES[4:], MODES[:1]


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
RUN_UNITTEST = "tests/runner/run_unittest.py"
# Their tests run programs that read the prose, such as the builds of the site and of the packages.
READING_FOLDERS = ("docs", "model", "packages")
SANITIZERS = {
    "ASAN_OPTIONS": "detect_leaks=1:abort_on_error=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    "LSAN_OPTIONS": f"suppressions={ROOT}/tests/support/lsan.supp:print_suppressions=0",
    "TSAN_OPTIONS": f"suppressions={ROOT}/tests/support/tsan.supp:exitcode=66",
}
# More network threads than two CPUs get by default, so that the sanitizers see them interact.
SANITIZED_CLUSTER = {**SANITIZERS, "STEPDOWN_NUM_NETWORK_THREADS": "3", "STEPDOWN_NUM_REPLICA_FETCHERS": "3"}
# TSan crashes in librdkafka's threads.
PLAIN_LOADGEN = {"STEPDOWN_LOADGEN": f"{ROOT}/build/tests/support/loadgen"}
BUILD_TYPES = {
    "plain": "--buildtype=plain", "debug": "--buildtype=debug", "release": "--buildtype=release",
    "minsize": "--buildtype=minsize", "O0": "-Doptimization=0", "ndebug": "-Db_ndebug=true",
    "no-zookeeper": "-Dzookeeper=disabled",
}
KAFKA_IN_CI = ("test_contract", "test_large_cluster", "test_log_ends", "test_restart")
COMPARISONS = ("test_comparison", "test_comparison_tables")
OTHER_SYSTEMS = ("test_ansible", "test_arm64", "test_debian_13", "test_portable", "test_portable_logins",
                 "test_release", "test_newcomer", "test_sources")
CHARTS = ("test_chart", "test_gate_chart")
REAL_KUBERNETES = (
    "test_real", "test_real_comparison", "test_real_drain", "test_real_gate", "test_real_gate_release",
    "test_real_helm", "test_real_kafka", "test_real_recovery", "test_real_restricted", "test_roll",
    "test_real_gate_records", "test_real_operations", "test_real_second_day", "test_real_secured", "test_real_upgrades",
    "test_real_placement", "test_real_year", "test_real_zookeeper",
    "test_real_dev_image",
)

# Files, or else directories, that run several clusters or JVMs, or that keep a CPU busy.
SLOTS = {"faults/test_faults": 3, "hostile/test_floods": 2, "soak/test_soak": 2, "peers": 2, "kafka": 2,
         "kafka/test_streams": 3, "clients": 2, "clients/test_debian": 1, "clients/test_published": 1,
         "cluster/test_zookeeper_tls": 2, "kafka/test_comparison_tables": 3, "demo": 3, "faults/test_pauses": 2,
         "faults/test_cross": 2, "applications": 2, "stored": 2}


def build(directory, *options, cc="gcc"):
    return [Job("build", [SETUP, "build", directory, *options], {"CC": cc})]


def meson_tests(directory, patterns):
    tests = json.loads((ROOT / directory / "meson-info/intro-tests.json").read_text())
    return [test["name"] for test in tests if any(fnmatchcase(test["name"], pattern) for pattern in patterns)]


def meson(directory, suite, without=None):
    name = f"{suite}-without-{without}" if without else suite
    # Most of the slow unit tests wait for timers. The other suites, and sanitized programs, keep the CPUs busy.
    processes = 10 if (directory, suite) == ("build", "unit") else 6
    command = ["meson", "test", "-C", directory, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier=4",
               f"--num-processes={processes}", f"--logbase={name}", f"--suite={suite}"]
    command += [f"--no-suite={without}"] if without else []
    env = {**SANITIZERS, "MALLOC_PERTURB_": "165"}  # meson would choose a random byte
    if suite == "lint":
        env["PATH"] = f"{os.environ['PATH']}:{result_cache.directory().parent}/tools:{ROOT}/build/kubernetes"
    return [Job(suite, command, env, results.from_meson, ROOT / directory / f"meson-logs/{name}.json", slots=2,
                inputs=partial(inputs.simulators, ROOT, directory) if suite == "sim" else None,
                parts=Parts(partial(meson_tests, directory), results.failed_programs))]


def python(folder, only=None, without=(), directory="build", env=None, in_memory=True):
    """One job per test file in tests/FOLDER."""
    names = only or sorted(path.stem for path in (ROOT / "tests" / folder).glob("test_*.py"))
    env = {"STEPDOWN_BUILD": str(ROOT / directory), "PYTHONPATH": str(ROOT / "tests/support"), **(env or {})}
    classes = Parts(lambda names: [f"--only={name}" for name in names], results.failed_classes)
    return [Job(name, [PYTHON, RUN_UNITTEST, f"tests/{folder}/{name}.py"], env, results.from_unittest,
                in_memory=in_memory, slots=SLOTS.get(f"{folder}/{name}", SLOTS.get(folder, 1)), parts=classes,
                reads_all=folder in READING_FOLDERS)
            for name in names if name not in without]


def with_arguments(job, arguments, **changes):
    return replace(job, command=[*job.command, *arguments], **changes)


def without_tests(job, names):
    return with_arguments(job, [f"--without={name}" for name in names])


def one_job_per_class(job, classes):
    """The last job runs every class that is not listed."""
    return [*(with_arguments(job, [name], name=f"{job.name}-{name}") for name in classes), without_tests(job, classes)]


def in_background(job):
    """It uses only the CPU time that the tests of its phase leave while they wait."""
    return replace(job, command=["nice", "-n", "19", *job.command], slots=0, timeout_s=3600)


def model_jobs():
    """The other tests of test_model.py read the whole tree, so their result is never reused."""
    models, others = one_job_per_class(*python("model", ["test_model"], in_memory=False), ["Model"])
    return [in_background(replace(models, inputs=partial(inputs.models, ROOT))), others,
            *python("model", without=["test_model"], in_memory=False)]


def kafka_waiting_jobs():
    """Two halves, because the whole file would fill a shard."""
    [job], half = python("kafka", ["test_waiting"]), ["BadConfiguration", "Operator", "Policy", "Queue", "Reboot"]
    return [with_arguments(job, half, name="test_waiting-queue"), without_tests(job, half)]


def build_stages():
    def stage(name, title, jobs):
        return Stage(name, title, Phase.BUILD, (), jobs, needs=())

    sanitized = ["-Doptimization=1", "-Dc_args=-g1"]  # reports need only line numbers
    prepare = [PYTHON, "tests/runner/prepare.py"]
    support = {"PYTHONPATH": "tests/support:tests/upgrade:tests/kubernetes"}
    return [
        stage("build-plain", "the build of ./demo, with the test programs", [Job("build", [SETUP, "build", "build"])]),
        stage("build-gcc", "gcc with -Werror", build("build", "-Doptimization=2", "-Dwerror=true")),
        # Sanitizers make gcc report false warnings.
        stage("build-asan", "gcc with ASan and UBSan",
              build("build-asan", "-Db_sanitize=address,undefined", "-Dwerror=false", *sanitized)),
        stage("build-tsan", "clang with TSan",
              build("build-tsan", "-Db_sanitize=thread", "-Dwerror=true", *sanitized, cc="clang-22")),
        stage("build-coverage", "gcc with gcov",
              build("build-coverage", "-Db_coverage=true", "--buildtype=plain", "-Dc_args=-fprofile-update=atomic")),
        stage("build-fuzz", "the libFuzzer targets", [Job("build", [SETUP, "fuzz", "build-fuzz", "-Dwerror=true"])]),
        stage("build-release", "the last release, from git", [Job("build", [*prepare, "release"], support)]),
        stage("build-packages", "the Debian packages", [Job("build", ["units/debian/build"], slots=2)]),
        # No other build has the headers of glibc 2.28 and Linux 4.18, and a release cannot be built without this one.
        Stage("build-portable", "the portable packages", Phase.BUILD, RELEASE,
              [Job("build", ["units/portable/build"], slots=2)], needs=()),
        stage("fetch-debian", "roots of Debian 11, 12 and 13",
              [Job("fetch", [PYTHON, "tests/packages/roots.py"], support)]),
        stage("fetch-kafka", "Apache Kafka's jars", [Job("fetch", [SETUP, "kafka"])]),
        stage("fetch-kafka-4", "the same for Kafka 4.4", [Job("fetch", [SETUP, "kafka", "--4.4"])]),
        stage("fetch-kafka-apps", "the same for Kafka Streams, Connect and MirrorMaker 2",
              [Job(name, [SETUP, "kafka", f"--{name}"]) for name in ("apps", "mirror")]),
        stage("fetch-clients", "clients from their registries", [Job("fetch", ["tests/clients/install"])]),
        stage("fetch-applications", "applications from Maven", [Job("fetch", ["tests/applications/install"])]),
        stage("fetch-schemas", "the Kubernetes API schemas", [Job("fetch", [*prepare, "schemas"], support)]),
        stage("fetch-promtool", "promtool, for the lint stage", [Job("fetch", [SETUP, "promtool"])]),
        stage("build-images", "the container images",
              [Job("build", ["manifests/build-image", "build/images"], slots=2, timeout_s=3600)]),
        stage("fetch-kubernetes", "Kubernetes and Helm, if micromamba is installed",
              [Job("fetch", [SETUP, "kubernetes", "--download-only"], timeout_s=7200)]),
        stage("build-kubernetes", "the same, or else from source",
              [Job("build", [SETUP, "kubernetes"], timeout_s=7200)]),
    ]


def program_stages():
    compute, unit, asan, tsan = Phase.COMPUTE, Phase.UNIT, ("build-asan",), ("build-tsan",)
    lint_needs = ("build-gcc", "fetch-promtool")
    tidy = Job("files", [PYTHON, "tests/lint/tidy.py", "build"])
    search = Job("controller", ["build/tests/sim/controller/test_sim_controller"],
                 {"STEPDOWN_SIM_SEED": "2001", "STEPDOWN_SIM_RUNS": "50000"}, reads_all=False)
    coverage = Job("unit", ["tests/runner/coverage"], slots=2,
                   parts=Parts(partial(meson_tests, "build-coverage"), lambda _: []))
    fuzz = Job("fuzz", [PYTHON, "tests/support/fuzzing.py"], count=results.from_fuzzers, slots=0, timeout_s=3600)
    # Like the fuzzers, these builds use only the CPU time that the long tests leave.
    types = [Job(name, ["sh", "-c", f'nice -n 19 {SETUP} build "$TMPDIR/build" -Dwerror=true {option}'], {"CC": "gcc"},
                 slots=0, timeout_s=3600) for name, option in BUILD_TYPES.items()]
    return [
        Stage("lint", "formatting, layering and linters", compute, CI, meson("build", "lint"), lint_needs),
        Stage("lint-quick", "lint without its slow tests", compute, QUICK_ONLY, meson("build", "lint", "slow"),
              lint_needs),
        Stage("workflow", "actionlint on the GitHub workflows", compute, CI, [Job("lint", [SETUP, "actionlint"])], ()),
        Stage("sources", "the download of the bundled libraries' source", compute, CI,
              python("packages", ["test_sources"]), ()),
        Stage("clang-tidy", "static analysis of the C files", Phase.END_TO_END, CI, [in_background(tidy)]),
        # The tests that run alone leave most of the CPU time unused.
        Stage("model", "the Spin models", Phase.ALONE, CI, model_jobs(), ()),
        Stage("sim", "the seeded simulator", compute, CI, meson("build", "sim")),
        Stage("sim-asan", "the simulator under ASan", compute, CI, meson("build-asan", "sim"), asan),
        Stage("sim-long", "50,000 further schedules for the controller", Phase.LONG, RELEASE, [in_background(search)]),
        Stage("unit", "unit tests and fuzz corpora", unit, DEFAULT, meson("build", "unit"), ("build-plain",)),
        Stage("unit-quick", "unit tests except the slow ones", unit, QUICK_ONLY, meson("build", "unit", "slow")),
        Stage("unit-asan", "unit tests and fuzz corpora under ASan", unit, CI, meson("build-asan", "unit"), asan),
        Stage("unit-tsan", "unit tests under TSan", Phase.ALONE, MONTHLY, meson("build-tsan", "unit"), tsan),
        Stage("coverage", "the lines that the unit tests execute", unit, (), [coverage], ("build-coverage",)),
        Stage("fuzz", "exploratory fuzzing", Phase.LONG, MONTHLY, [fuzz], ("build-fuzz",)),
        Stage("build-types", "every meson build type", Phase.LONG, MONTHLY, types, ()),
    ]


def end_to_end_stages(seed):
    def stage(name, title, jobs, *needs, modes=CI, may_skip=True):
        return Stage(name, title, Phase.END_TO_END, modes, jobs, ("build-gcc", *needs), may_skip)

    # STEPDOWN_SEED would make this file replay one schedule instead of running all of them.
    replays = ["test_controller_faults"]
    unseeded = {name: value for name, value in seed.items() if name != "STEPDOWN_SEED"}
    cluster = python("cluster", without=replays, env=seed) + python("cluster", replays, env=unseeded)
    return [
        stage("cluster", "clusters of real processes", cluster),
        stage("cluster-quick", "one cluster with real clients", python("cluster", ["test_basics"]), modes=QUICK_ONLY),
        stage("cluster-asan", "a cluster under ASan",
              python("cluster", ["test_basics", "test_securing", "test_transactions", "test_page_cache"],
                     directory="build-asan", env=SANITIZED_CLUSTER),
              "build-asan"),
        stage("systemd", "hosts with real systemd", python("systemd", env=seed)),
        stage("kubernetes", "the manifests, and pods under a simulated kubelet",
              python("kubernetes", without=[*REAL_KUBERNETES, *CHARTS], env=seed), "fetch-schemas"),
        stage("hostile", "client floods and malformed znodes", python("hostile", env=seed)),
        stage("faults", "fixed fault schedules", python("faults")),
        stage("upgrade", "a rolling upgrade from the last release", python("upgrade", env=seed), "build-release"),
        stage("stored", "samples of what each release has stored", python("stored"), "fetch-kafka-4", may_skip=False),
        stage("soak-short", "the soak's measurements", python("soak", env=seed)),
        stage("mixed", "a mixed cluster with Apache Kafka 3.9", python("peers", ["test_kafka_peer"]), "fetch-kafka",
              may_skip=False),
        stage("kafka", "the sidecar beside Apache Kafka 4.4", python("kafka", KAFKA_IN_CI), "fetch-kafka-4",
              may_skip=False),
        stage("comparison", "Kafka's units with and without stepdown protect",
              one_job_per_class(*python("kafka", ["test_comparison"]), ["StandIn"]), "fetch-kafka-4"),
        stage("clients-debian", "consumer groups with Debian's clients",
              python("clients", ["test_debian", "test_published"])),
        stage("docs", "the links and commands in the docs", python("docs")),
        stage("demos", "the variants of ./demo", python("demo"), "fetch-kafka-4", modes=MONTHLY),
    ]


def first_drains():
    """The end-to-end tests of the default mode. They mostly wait, so they run beside the unit tests."""
    [plain], [systemd] = python("cluster", ["test_drain"]), python("systemd", ["test_stop"])
    systemd = replace(systemd, command=["tests/support/as_root", *systemd.command])
    return Stage("drains", "one drain in plain processes, and one under systemd", Phase.UNIT, DEFAULT, [
        with_arguments(plain, ["Drain.test_the_client_drains_through_the_sidecar_and_without_it"], name="plain"),
        with_arguments(systemd, ["Stops.test_a_stop_drains_first_and_succeeds"], name="systemd"),
    ], ("build-plain",))


def by_tier(job, least):
    """One job for each tier among the tests of @job. None comes before the tier @least."""
    if RUN_UNITTEST not in job.command:
        return [replace(job, tier=least)]
    file, *arguments = job.command[job.command.index(RUN_UNITTEST) + 1:]
    chosen = [word for word in arguments if not word.startswith("--")]
    names = chosen + [name for name in tiers.declared(ROOT / file) if f"--without={name}" not in arguments
                      and (not chosen or name.partition(".")[0] in chosen)]
    found = sorted({tiers.tier_of(ROOT / file, name) for name in names}, key=TIERS.index)
    return [with_arguments(job, [f"--tier={tier}"] if len(found) > 1 else [],
                           tier=max(tier, least, key=TIERS.index),
                           name=job.name if tier == found[0] or tier == "release" else f"{job.name}-{tier}")
            for tier in found]


def assign_tiers(stages):
    """Moves the tests that are not for every commit from the stages of CI to a stage of their own."""
    rest = Stage("end-to-end-rest", "the end-to-end tests that CI has no time for", Phase.END_TO_END, RELEASE, [], ())
    for stage in stages:
        least = "monthly" if stage.modes == MONTHLY else "release" if stage.modes == RELEASE else "commit"
        stage.jobs = [part for job in stage.jobs for part in by_tier(job, least)]
        if least == "commit" and (later := [job for job in stage.jobs if job.tier != "commit"]):
            stage.jobs = [job for job in stage.jobs if job not in later]
            rest.jobs += [replace(job, name=f"{stage.name}-{job.name}") for job in later]
            rest.needs = tuple(sorted({*rest.needs, *stage.needs}))
    return [*stages, rest]


def kubernetes_environment():
    programs = Path(os.environ.get("KUBE_BIN_DIR") or ROOT / "build/kubernetes").absolute()
    return {"KUBE_BIN_DIR": str(programs), "PATH": f"{os.environ['PATH']}:{programs}",
            "PYTHONPATH": f"{ROOT}/tests/support:{ROOT}/tests/upgrade:{ROOT}/tests/faults"}


def kubernetes_stages():
    """Without the programs, the stages of CI skip their tests."""
    env = kubernetes_environment()
    # One test of the manifests needs kubectl.
    real = {job.name: job for job in python("kubernetes", [*REAL_KUBERNETES, "test_manifests"], env=env,
                                            in_memory=False)}
    one_drain, other_drains = one_job_per_class(real.pop("test_real_drain"), ["OneDrain"])
    gates = one_job_per_class(real.pop("test_real_gate"), ["BitnamiPods"])
    upgrade, *releases = one_job_per_class(real.pop("test_real_upgrades"), ["UpgradeAndDeletion", "Life", "Rendered"])
    # The whole table would not fit in one shard.
    sample, *tables = one_job_per_class(real.pop("test_real_comparison"), [
        "Sample", "RealKafka", "Table.test_drain", "Table.test_rolling_update", "Table.test_taint"])
    return [
        Stage("kubernetes-chart", "the Helm charts' output", Phase.COMPUTE, CI,
              python("kubernetes", CHARTS, env=env), ("build-gcc", "fetch-kubernetes", "fetch-schemas")),
        Stage("kubernetes-drain", "drains with real Kubernetes", Phase.ALONE, CI, [one_drain],
              ("build-gcc", "fetch-kubernetes", "fetch-kafka-4")),
        Stage("kubernetes-upgrade", "an upgrade of the broker's chart, and the deletion of all pods", Phase.END_TO_END,
              CI, [replace(upgrade, slots=2)], ("build-gcc", "fetch-kubernetes")),
        Stage("kubernetes-compare", "drains with and without the gate", Phase.ALONE, MONTHLY, [sample],
              ("build-gcc", "fetch-kubernetes")),
        Stage("kubernetes-real", "every other test with real Kubernetes", Phase.ALONE, RELEASE,
              [replace(job, timeout_s=3600) for job in (*real.values(), other_drains, *gates, *tables, *releases)],
              ("build-gcc", "build-images", "build-kubernetes", "fetch-schemas", "fetch-kafka-4", "build-release"),
              may_skip=False),
    ]


def long_stages():
    def stage(name, title, jobs, *needs, may_skip=True, phase=Phase.LONG, modes=RELEASE):
        return Stage(name, title, phase, modes, jobs, ("build-gcc", *needs), may_skip)

    def slow(jobs):
        return [replace(job, timeout_s=3600) for job in jobs]

    def random_faults(name, title, *options, modes=RELEASE, **settings):
        return stage(name, title, [Job("run", [*faults, *options], reads_all=False, **settings)], phase=Phase.ALONE,
                     modes=modes)

    sanitized = {**SANITIZED_CLUSTER, **PLAIN_LOADGEN}
    faults = ["tests/faults/run", "--build=build", "--schedules=25", "--jobs=4"]
    # With one slot, it runs beside the heavy jobs.
    soak = replace(*python("soak", ["test_soak"], env={"STEPDOWN_SOAK_MINUTES": "10"}, in_memory=False), slots=1)
    on_xfs = [*python("cluster", ["test_damage", "test_disks", "test_page_cache", "test_recovery"], in_memory=False),
              Job("faults", [*faults, "--schedules=8"]), Job("faults-storage", [*faults, "--schedules=8", "--storage"])]
    on_xfs = [replace(job, command=["tests/support/file_system.py", "xfs", *job.command]) for job in on_xfs]
    tables = one_job_per_class(*python("kafka", ["test_comparison_tables"]), ["StandIn"])
    suites = one_job_per_class(*python("clients", ["test_suites"]), ["Librdkafka", "LibrdkafkaConsumerProtocol"])
    return [
        stage("cluster-tsan", "a cluster under TSan",
              python("cluster", ["test_drain", "test_securing", "test_transactions", "test_page_cache",
                                 "test_unknown_settings", "test_missed_deletion", "test_erased_topics",
                                 "test_failover_clients"],
                     directory="build-tsan", env=sanitized), "build-tsan"),
        stage("peers", "every other test with Apache Kafka 3.9",
              slow(python("peers", without=["test_kafka_peer"], in_memory=False)), "fetch-kafka"),
        stage("kafka-all", "every other test with Apache Kafka, Streams, Connect and MirrorMaker 2",
              slow(python("kafka", without=[*KAFKA_IN_CI, *COMPARISONS, *OTHER_SYSTEMS, "test_faults",
                                            "test_waiting"])
                   + python("kafka", ["test_faults"], env={"STEPDOWN_KAFKA_RUNS": "10"})
                   + kafka_waiting_jobs() + tables),
              "fetch-kafka", "fetch-kafka-4", "fetch-kafka-apps", "build-release", may_skip=False),
        stage("clients", "eight clients and Kafka's tools",
              slow(python("clients", without=["test_debian", "test_published", "test_suites"])),
              "fetch-clients", may_skip=False),
        stage("applications", "Flink, Spark, Spring Kafka and Debezium through a roll and a crash",
              slow(python("applications")), "fetch-applications", may_skip=False),
        # Their timeouts assume an idle machine.
        stage("clients-suites", "three clients' own test suites", slow(suites),
              "fetch-clients", may_skip=False, phase=Phase.ALONE),
        stage("packages", "the Debian packages in a minimal root and on hosts with real systemd",
              [*python("packages", without=[*OTHER_SYSTEMS, "test_playbook"], in_memory=False),
               *slow(one_job_per_class(*python("packages", ["test_playbook"], in_memory=False), ["LastRelease"]))],
              "build-packages", "build-release", may_skip=False, phase=Phase.ALONE),
        stage("packages-13", "a build of the Debian packages on Debian 13",
              python("packages", ["test_debian_13"], in_memory=False), "fetch-debian", may_skip=False,
              phase=Phase.ALONE),
        Stage("newcomer", "./demo and ./check on bare Debian 12 and 13", Phase.ALONE, MONTHLY,
              slow(one_job_per_class(*python("packages", ["test_newcomer"], in_memory=False),
                                     ["Debian13", "RootOnDebian13"])), (), may_skip=False),
        stage("packages-arm64", "a cross build for arm64, with its unit tests and a drain under emulation",
              slow(python("packages", ["test_arm64"], in_memory=False)), "fetch-debian", "fetch-kafka-4",
              may_skip=False, phase=Phase.ALONE),
        stage("release-files", "a release for both architectures, and installations from its files",
              slow(python("packages", ["test_release"], env=kubernetes_environment(), in_memory=False)),
              "build-kubernetes", "fetch-kafka-4", phase=Phase.ALONE),
        stage("ansible", "the Ansible role on three Apache Kafka hosts", slow(python("kafka", ["test_ansible"])),
              "build-portable", "fetch-kafka-4", may_skip=False),
        stage("portable", "the portable packages beside Apache Kafka on Debian 11, 12 and 13",
              python("packages", ["test_portable"], in_memory=False) + python("kafka", ["test_portable_logins"]),
              "build-portable", "fetch-debian", "fetch-kafka-4", may_skip=False, phase=Phase.ALONE),
        random_faults("faults-long", "25 random fault schedules", modes=MONTHLY, in_memory=True),
        random_faults("faults-sick", "25 random schedules with a sick broker", "--sick", in_memory=True),
        random_faults("faults-storage", "25 random schedules that compare the content of all replicas", "--storage",
                      in_memory=True),
        random_faults("faults-pauses", "25 random schedules that pause one part during planned operations",
                      "--pauses", "--steps=2", modes=MONTHLY),
        stage("xfs", "the tests of storage and of lost tails on XFS", on_xfs, may_skip=False, phase=Phase.ALONE,
              modes=MONTHLY),
        stage("soak", "a ten-minute soak", [soak], modes=MONTHLY),
    ]


def table(random_seeds=False):
    fixed = {"STEPDOWN_SEED": os.environ.get("STEPDOWN_SEED", "1"), "STEPDOWN_FIXED_RANDOM": "1"}
    stages = assign_tiers([*build_stages(), *program_stages(), *end_to_end_stages({} if random_seeds else fixed),
                           first_drains(), *kubernetes_stages(), *long_stages()])
    recorded = durations.load()
    for stage in stages:
        for job in stage.jobs:
            job.expected = recorded.get(f"{stage.name}/{job.name}", job.expected)
    return stages


def with_builds(stages, chosen):
    """@chosen and the builds that they need, in the order of @stages."""
    if any("build-gcc" in (stage.name, *stage.needs) for stage in chosen):  # it has the same directory
        chosen = [replace(stage, needs=("build-gcc",)) if stage.needs == ("build-plain",) else stage
                  for stage in chosen if stage.name != "build-plain"]
    needed = {name for stage in chosen for name in stage.needs}
    wanted = {stage.name: stage for stage in [*chosen, *(stage for stage in stages if stage.name in needed)]}
    return [wanted[stage.name] for stage in stages if stage.name in wanted]


def select(stages, names):
    """The stages that @names denote, with the builds they need. Raises ValueError for an unknown name.

    A name is a mode, STAGE, STAGE/JOB or STAGE/JOB:PART. JOB may be a pattern. A part is a class of a Python file, or
    a pattern for the names of meson tests.
    """
    chosen, unknown = [], set(names) - {*MODES, *(stage.name for stage in stages)}
    for stage in stages:
        jobs = []
        for job in stage.jobs:
            matching = [name for name in names if fnmatchcase(f"{stage.name}/{job.name}", name.partition(":")[0])]
            unknown -= set(matching)
            parts = sorted({name.partition(":")[2] for name in matching})
            if parts:
                jobs.append(replace(job, only=parts) if all(parts) and job.parts else job)
            elif "release" in names and "release" in stage.modes and job.tier != "monthly":
                jobs.append(job)
        if {stage.name, *stage.modes} & (set(names) - {"release"}):
            chosen.append(stage)
        elif jobs:
            chosen.append(replace(stage, jobs=jobs))
    if unknown:
        raise ValueError(f"no such stage: {', '.join(sorted(unknown))}; see ./check --list")
    return with_builds(stages, chosen)
