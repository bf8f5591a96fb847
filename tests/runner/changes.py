"""Maps changed files to the tests that cover them, for ./check changed."""

import re
import subprocess
from fnmatch import fnmatchcase

from jobs import ROOT


def unit(patterns):
    return [f"unit/unit:{pattern}" for pattern in patterns.split()]


def jobs(stage, names):
    return [f"{stage}/test_{name}" for name in names.split()]


def cluster(names):
    return jobs("cluster", names)


CONTRACT = cluster("driver_contract") + jobs("kafka", "contract")

# Every matching row applies. A file that matches none, such as those of broker/base and tests/support, runs all of
# ./check ci. A row should take less than three minutes, apart from the contract.
COVERAGE = {
    "broker/wire/*": unit("wire/* api/* client/* fuzz/*") + cluster("basics protocol clients groups transactions"),
    "broker/net/* broker/transport/*":
        unit("net/* client/* fuzz/net_* fuzz/stores") + jobs("hostile", "floods")
        + cluster("basics authentication idle java_rules resource_limits waiting"),
    "broker/auth/* broker/security/*":
        unit("broker/security client/* fuzz/security") + cluster("authentication authorization securing"),
    "broker/api/rights_check* broker/api/to_controller* broker/security/store*": cluster("cut_off_acls"),
    "broker/security/* broker/api/throttle* broker/net/mute.c sidecar/cli/topics/*quotas* sidecar/*/cmd_configs.c":
        unit("broker/quota_core") + cluster("quotas"),
    "broker/principal/* broker/transport/subject* broker/api/session*":
        unit("fuzz/principal fuzz/token") + cluster("oauth principals java_rules")
        + jobs("peers", "kafka_principals kafka_java_rules"),
    "broker/http/* broker/admin/*":
        unit("sidecar/probes fuzz/drain_body") + cluster("admin_tls check drain drain_output readiness status_page"),
    "broker/client/*":
        unit("client/* replica/fetcher cli/topics fuzz/client_settings")
        + cluster("authentication basics replication securing tools"),
    "broker/client/sasl_* broker/client/oauth_* broker/client/identity.*":
        jobs("kafka-all", "logins") + cluster("oauth java_rules"),
    "broker/zk/*":
        unit("zk/* controller/* fuzz/znode") + cluster("authentication sessions") + jobs("hostile", "strangers"),
    "broker/log/codec_stream* tests/support/batch_forms.py":
        unit("log/* fuzz/log_decompress") + jobs("kafka-all", "differential"),
    "broker/log/*":
        unit("log/* replica/* fuzz/log_*")
        + cluster("basics cold_reads damage disks logs page_cache recovery stored_records"),
    "broker/replica/*damage* broker/replica/*fresh_copy* broker/replica/repair* "
    "broker/replica/verifier* broker/server/clock_check*":
        ["sim", *cluster("damage stored_records verifier")],
    "broker/health/*": unit("*health*") + cluster("disks health") + jobs("faults", "broken_links"),
    "broker/*/roll_call* broker/*/drain_evidence* broker/replica/sighting* broker/replica/follower_report*":
        cluster("spares frozen_peer"),
    "broker/replica/write_window* broker/replica/lap_core.h broker/replica/replica_produce.c broker/net/pending.c":
        cluster("write_window") + jobs("faults", "cross"),
    "broker/*health*.[ch]": cluster("health"),
    "broker/server/descriptors* broker/server/turn_away*": cluster("resource_limits"),
    "broker/replica/fetch* broker/replica/uncommitted*": jobs("faults", "full_link"),
    "broker/replica/link* broker/replica/write_window* broker/replica/leader_core* broker/replica/*throttle*":
        jobs("faults", "flow"),
    "broker/replica/*": ["sim", *unit("replica/* api/*"), *cluster("basics recovery redirect replication waiting")],
    "broker/*transfer_core* broker/*/move* broker/replica/partition_ack.c": cluster("transfer paused_zookeeper"),
    "broker/crash/* broker/zk/*ticket* sidecar/crash_watch* broker/*/relapse_core* broker/*/leader_return*":
        unit("zk/session-file fuzz/ticket") + cluster("crash") + jobs("systemd", "crash"),
    "broker/*roster*": cluster("placement"),
    "broker/*shutdown_copy* broker/replica/last_records*": cluster("records_at_risk"),
    "broker/stop/outcome* broker/server/handover* sidecar/stop/drain_evidence*":
        cluster("stop_outcome records_at_risk"),
    "broker/controller/model/standing* broker/controller/model/conditions* broker/stop/proof*":
        cluster("needed_replica records_at_risk"),
    "broker/zk/zk_barrier.c broker/mirror/* broker/config/layered* broker/*topic_settings.c":
        cluster("paused_zookeeper unknown_settings"),
    "broker/*deletion_orders* broker/server/missed_deletions*": cluster("missed_deletion"),
    "broker/server/vanished_topics* broker/replica/erased_replicas*": cluster("erased_topics"),
    "broker/api/remedy/* broker/api/metadata.c broker/replica/*fetch* broker/replica/read_replica*":
        cluster("forwarding follower_reads"),
    "broker/group/*": ["sim", "clients-debian", *unit("group/* fuzz/group"), *cluster("groups groups_cli")],
    "broker/group/migration* broker/group/mixed* broker/group/embedded* broker/group/successors*":
        jobs("upgrade", "mixed_groups"),
    "broker/server/zk_offsets* broker/replica/replica_offsets.c": jobs("kafka-all", "differential"),
    "broker/txn/*": unit("txn/* fuzz/transactions") + cluster("transactions"),
    "broker/controller/* broker/stop/*":
        ["sim", *unit("controller/*"), *cluster("check drain recovery replication return slot")],
    "broker/api/*":
        unit("api/* fuzz/api_request") + cluster("authorization basics configs groups protocol transactions"),
    "broker/config/*":
        ["docs", *unit("broker/* fuzz/config"),
         *cluster("duration_units dynamic_defaults safe_defaults server_properties unused_keys")],
    "broker/server/* broker/main.c":
        unit("broker/* fuzz/settings") + cluster("basics early_clients lifecycle linger sessions unregistered"),
    "sidecar/driver/kafka/stall_* sidecar/driver/kafka/eligible.c sidecar/driver/kafka/slot_repair_* */*exit*_core.*":
        jobs("kafka-all", "exits"),
    "sidecar/*/own_* sidecar/host/activity.* sidecar/*/known_brokers.c sidecar/*/lag.c":
        jobs("kafka-all", "witnesses"),
    "sidecar/driver/kafka/*": ["kafka", "sim", *unit("sidecar/kafka_* sidecar/slot_record fuzz/kafka_driver")],
    "sidecar/stop/* broker/stop/* tests/scenarios/*": ["sim", *unit("scenarios/*")],
    "sidecar/kube/* sidecar/stop/* sidecar/doctor/* sidecar/driver/[!k]* sidecar/cli/drain/*": CONTRACT,
    "sidecar/cli/roll/roll_check* broker/*/stop_check_core* broker/http/status*": CONTRACT,
    "tests/*/driver_c* tests/support/clients/entry_points.py tests/support/released_members*": CONTRACT,
    "sidecar/driver/[!k]*": unit("sidecar/* cli/drain* fuzz/admin_answer") + cluster("drain_output driver_contract"),
    "sidecar/[!cdk]* sidecar/co* sidecar/drain*":
        unit("sidecar/* cli/drain*") + cluster("driver_contract hurry restart_intent") + jobs("systemd", "together"),
    "broker/*/return_core* broker/*/catch_up_core* broker/replica/backlog* sidecar/*/forecast* sidecar/*/backlog.c":
        unit("base/catch_up") + cluster("driver_contract") + jobs("kafka-all", "maintenance"),
    "broker/*/demotion* sidecar/*demote* sidecar/kube/taint_*": ["sim", *jobs("kafka-all", "fleet")],
    "broker/*/client_listener.c broker/*/listener_probe*": ["end-to-end-rest/cluster-test_maintenance"],
    "sidecar/monitor/* broker/http/status*": jobs("kafka-all", "page"),
    "sidecar/kube/*": unit("sidecar/* fuzz/admission_review fuzz/kube_object") + cluster("kubeconfig readiness"),
    "sidecar/cli/*": ["docs", *unit("cli/options cli/reference")],
    "sidecar/cli/common/* sidecar/cli/main.c sidecar/cli/verbs.c": unit("cli/* fuzz/cli_file") + cluster("check tools"),
    "sidecar/cli/drain/*": unit("cli/drain* cli/inspect cli/target") + cluster("check drain_output driver_contract"),
    "sidecar/cli/protect/* sidecar/doctor/* sidecar/host/* sidecar/protection*":
        unit("cli/protect sidecar/doctor sidecar/host fuzz/protect") + cluster("doctor") + jobs("packages", "protect"),
    "sidecar/cli/protect/* sidecar/doctor/* sidecar/host/* sidecar/generator/*":
        ["comparison", *jobs("systemd", "protect shared_host")],
    "tests/applications/*": ["applications"],
    "tests/kafka/comparison/*": ["comparison"],
    "sidecar/cli/dev/* sidecar/cli/*/local_* tests/support/rigs/dev_case.py": cluster("dev dev_container"),
    "docs/operating/container.md manifests/compose/*": cluster("dev_container"),
    "broker/base/config_environment* broker/config/variables* broker/server/own_address*": cluster("environment"),
    "sidecar/cli/recover/* broker/backup/*":
        unit("cli/recover_core cli/source_core fuzz/backup") + cluster("recover_metadata reused_disk"),
    "sidecar/cli/records/*": unit("fuzz/cli_records") + cluster("on_call") + jobs("kafka-all", "on_call"),
    "sidecar/cli/topics/* sidecar/cli/*/log_dirs* sidecar/cli/*/reassign_list* sidecar/cli/*/cmd_cluster.c":
        cluster("on_call"),
    "sidecar/cli/groups/*": unit("fuzz/cli_file") + cluster("groups_cli"),
    "sidecar/cli/protect/exposure* broker/zk/zk_protect*": cluster("exposure"),
    "sidecar/cli/credentials/*": cluster("credentials"),
    "broker/transport/* broker/server/listening*": cluster("certificate_renewal"),
    "sidecar/cli/security/*": cluster("apply authorization securing"),
    "sidecar/cli/apply/*": unit("fuzz/apply_file") + cluster("apply") + jobs("kafka-all", "apply"),
    "sidecar/cli/common/yaml_json.*": unit("fuzz/apply_file fuzz/kubeconfig") + cluster("apply kubeconfig"),
    "sidecar/cli/roll/*":
        unit("cli/probe_core cli/roll_* fuzz/roll fuzz/kubeconfig") + cluster("kubeconfig racks reassigning_roll roll"),
    "sidecar/cli/kafka/* sidecar/cli/topics/* sidecar/cli/reassign/*":
        unit("cli/balance_core cli/cases cli/decommission_core cli/json_file cli/placement cli/state* cli/t*")
        + unit("fuzz/cli_file") + cluster("decommission dynamic_defaults rebalance replication tools topic_failover"),
    "sidecar/cli/kafka/elect_* sidecar/cli/reassign/reassign_kafka.c": jobs("kafka-all", "large_requests"),
    "broker/controller/topics/throttles.* broker/base/throttled_list.*": cluster("configs throttle_end"),
    "sidecar/cli/reassign/*balance*": jobs("kafka-all", "rebalance"),
    "sidecar/cli/kafka/successors.*": jobs("kafka", "log_ends") + jobs("kafka-all", "zookeeper_commands"),
    "sidecar/driver/kafka/lag* sidecar/driver/kafka/followers* sidecar/driver/kafka/orders*":
        jobs("kafka-all", "elections"),
    "hooks/*": jobs("systemd", "installed stop") + jobs("kubernetes", "pod_life"),
    "units/*": jobs("systemd", "installed shutdown stop"),
    "units/debian/*": jobs("packages", "root"),
    "units/portable/* units/debian/stepdown.prerm": ["portable"],
    "units/release/* units/portable/stub manifests/emulate": ["release-files"],
    ".github/*": ["workflow"],
    "sidecar/io/* sidecar/kube/api_* sidecar/cli/roll/*kube* broker/http/http_*": jobs("kubernetes", "rejections"),
    "manifests/*": ["kubernetes"],
    "manifests/helm/stepdown-gate/* sidecar/kube/*": ["kubernetes-drain", "kubernetes-compare"],
    "manifests/helm/stepdown/* sidecar/kube/fate_* sidecar/cli/drain/pod_* sidecar/cli/roll/pod_* */roll_job*": [
        "kubernetes-upgrade"],
    "manifests/helm/* docs/monitoring/*": ["kubernetes-chart"],
    "*.md docs/*": ["docs", "model/test_model"],
    "README.md demo tests/demo/*": cluster("readme"),
    "README.md docs/quickstart.md tests/support/quickstart.py": cluster("dev"),
    "tests/demo/*": ["demos", "end-to-end-rest/systemd-test_demo"],
    "docs/operating/restart.md docs/operating/stop-runbooks.md docs/operating/maintenance.md docs/reference/causes.md":
        ["end-to-end-rest/systemd-test_waiting"],
    "sidecar/stop/wait* sidecar/stop/request* sidecar/cli/drain/drain_session*": jobs("systemd", "waiting"),
    "docs/operating/zookeeper.md": ["end-to-end-rest/cluster-test_zookeeper_tls"],
    "docs/man/*": unit("cli/reference"),
    "docs/operating/* docs/reference/kafka-sidecar.md": jobs("systemd", "installed") + jobs("kubernetes", "manifests"),
    "tests/lint/* tests/runner/* check .clang-* ruff.toml": ["clang-tidy", *unit("runner/*")],
    "tests/unit/zk/*": unit("controller/*"),
    "tests/unit/group/*": ["sim", *unit("fuzz/group")],
    "tests/unit/sidecar/fake_controller": unit("cli/drain*"),
    "units/release/*.py": ["sources"],
    "sidecar/host/privilege*": jobs("systemd", "inheritance"),
    "tests/model/*": ["model"],
    "tests/sim/*": ["sim", "sim-asan", *unit("zk/contract-*")],
    "tests/fuzz/*": unit("fuzz/*"),
    "tests/faults/*": ["faults"],
    "tests/kafka/cross tests/kafka/kafka_rig.py": jobs("kafka-all", "crossings"),
    "tests/soak/*": ["soak-short", "kafka-all/test_long_run", "end-to-end-rest/soak-short-test_soak"],
    "tests/docs/* units/release/notes": ["docs"],
    "tests/upgrade/*": ["upgrade", "stored"],
    "tests/stored/* broker/log/* broker/zk/znode* broker/backup/* broker/security/* broker/group/replay* "
    "sidecar/driver/kafka/slot_* sidecar/*/*_record.* sidecar/drain/active_drain.* sidecar/drain/drain_status.*":
        ["stored"],
}


def git(root, *arguments):
    r = subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=False)
    if r.returncode != 0:
        raise ValueError(f"cannot list the changed files: {r.stderr.strip()}; name a commit with --since")
    return r.stdout


def paths(since=None, root=ROOT):
    """What differs from @since, or from where this branch left its upstream: committed, edited or new."""
    base = git(root, "merge-base", "HEAD", since or "@{upstream}").strip()
    # A moved file affects both of its modules.
    listed = git(root, "diff", "-z", "--name-only", "--no-renames", base)
    listed += git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return sorted(filter(None, listed.split("\0")))


def jobs_that_run(table, path):
    """Of the stages with this test file, the first has no sanitizer."""
    running = [(stage.name, job.name) for stage in table for job in stage.jobs if path in job.command]
    return [f"{stage}/{job}" for stage, job in running if stage in (running[0][0], "end-to-end-rest")]


def covering(table, path):
    """Empty if unknown."""
    if re.search(r"/test_\w+\.py$", path) and (found := jobs_that_run(table, path)):
        return found
    own = unit(f"{match[1]}/*") if (match := re.match(r"tests/unit/(\w+)/", path)) else []
    return own + [name for patterns, names in COVERAGE.items() for name in names
                  if any(fnmatchcase(path, pattern) for pattern in patterns.split())]


def select(table, changed):
    """Names for stages.select()."""
    names = []
    for path in changed:
        found = covering(table, path)
        if not found:
            print(f"check: {path} can affect any test, so all of ./check ci runs")
        names += ["lint", *(["clang-tidy"] if path.endswith((".c", ".h")) else []), *(found or ["ci"])]
    return list(dict.fromkeys(names))
