#include "doctor/doctor_core.h"

#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "base/json_get.h"
#include "stop/wait_core.h"
#include "driver/check_facts_core.h"
#include "host/model_core.h"
#include "host/unit_core.h"

#define PLAUSIBLE_TURN_MS 60000 /* few brokers stop, start and catch up faster */

/* --- the hook --- */

static void protect_fix(const struct sidecar_config *c, struct reason *ret)
{
        if (c->broker_kind == BROKER_KAFKA)
                reason_format(ret, "run: stepdown protect %s", c->broker_unit);
        else
                reason_format(ret,
                              "restore the packaged unit or drop-in of %s, then run: systemctl daemon-reload",
                              c->broker_unit);
}

/* After the hook, either a stop command or systemd's SIGTERM must reach the JVM. */
static bool stop_reaches_kafka(const struct doctor_host *h)
{
        const char *mode = json_get_text(h->unit, "KillMode");

        if (h->kafka_pid == 0 || json_array_size(json_object_get(h->unit, "ExecStop")) > 1)
                return true;
        return strcmp(mode, "control-group") == 0 ||
               (strcmp(mode, "none") != 0 && h->kafka_pid == json_get_int(h->unit, "MainPID", 0));
}

void doctor_judge_missing_hook(const json_t *unit, const char *name, const char *fix, struct findings *f)
{
        const char *overriding = unit_overriding_drop_in(unit);

        if (overriding)
                findings_add(f, "hook", FINDING_FAILED,
                             "rename that file so that it sorts before " UNIT_DROP_IN
                             ", then run: systemctl daemon-reload; stepdown protect",
                             "%s resets ExecStop=, which removes the stop hook", overriding);
        else
                findings_add(f, "hook", FINDING_FAILED, fix, "ExecStop= of %s does not run the stop hook",
                             name);
}

static void judge_unit_hook(const struct sidecar_config *c, const struct doctor_host *h, struct findings *f)
{
        const char *name = c->broker_unit;
        struct reason fix;

        protect_fix(c, &fix);
        if (unit_find_hook(h->unit) < 0)
                doctor_judge_missing_hook(h->unit, name, fix.text, f);
        else if (unit_find_hook(h->unit) > 0)
                findings_add(f, "hook", FINDING_FAILED, fix.text,
                             "another ExecStop= command of %s runs before the stop hook", name);
        else if (!h->hook_is_executable)
                findings_add(f, "hook", FINDING_FAILED, "reinstall the package stepdown",
                             "the program in ExecStop= of %s is missing", name);
        else if (!h->hook_reads_config)
                findings_add(f, "hook", FINDING_FAILED, fix.text,
                             "the stop hook of %s reads another configuration file", name);
        else if (!h->hook_may_connect)
                findings_add(f, "hook", FINDING_FAILED, fix.text,
                             "%s runs as %s, but the sidecar accepts only root and its own user", name,
                             json_get_text(h->unit, "User"));
        else if (!stop_reaches_kafka(h))
                findings_add(f, "hook", FINDING_FAILED,
                             "set KillMode=control-group in the unit, or start Kafka with exec",
                             "with KillMode=%s, SIGTERM does not reach Kafka's process, so it has no "
                             "controlled shutdown",
                             json_get_text(h->unit, "KillMode"));
        else if (host_stop_hits_others(h->processes, h->unit))
                findings_add(
                        f, "hook", FINDING_FAILED,
                        "delete that ExecStop= line, so that systemd sends SIGTERM to this unit only",
                        "%s runs kafka-server-stop.sh, which stops the other nodes on this host unchecked",
                        name);
        else if (json_get_int(h->unit, "KillSignal", 0) == SIGKILL)
                findings_add(f, "hook", FINDING_FAILED, "remove KillSignal= from the unit",
                             "%s stops the broker with SIGKILL, so it has no controlled shutdown", name);
        else if (json_get_int(h->unit, "NeedDaemonReload", 0))
                findings_add(f, "hook", FINDING_WARNING, "run: systemctl daemon-reload, and check again",
                             "the files of %s have changed since systemd read them", name);
        else
                findings_add(f, "hook", FINDING_OK, "", "%s runs the stop hook first", name);
}

static void judge_pod_hook(const struct sidecar_config *c, const struct doctor_host *h, struct findings *f)
{
        if (c->broker_kind != BROKER_KAFKA)
                findings_add(f, "hook", FINDING_UNKNOWN, "",
                             "the pod's preStop hook is not visible from inside the pod");
        else if (h->hook_seen)
                findings_add(f, "hook", FINDING_OK, "",
                             "the hook in Kafka's container has reached the sidecar");
        else
                findings_add(f, "hook", FINDING_FAILED,
                             "check that the component patches Kafka's container, and that stepdown-sidecar "
                             "has the same runAsUser",
                             "the postStart hook in Kafka's container has not reached the sidecar, so "
                             "preStop will not either");
}

/* --- timeouts --- */

static int64_t stop_timeout_ms(const json_t *unit)
{
        int64_t us = json_get_int(unit, "TimeoutStopUSec", 0);

        return us == INT64_MAX ? INT64_MAX : us / 1000;
}

/* A drop-in that was written by hand, or long ago, may set TimeoutStopSec=. */
static bool drop_in_shortens_timeout(const json_t *unit)
{
        json_auto_t *set = json_array();
        const char *drop_in = unit_drop_in_text(unit);

        if (!drop_in || unit_file_values(drop_in, "TimeoutStopSec", set) < 0 || json_array_size(set) == 0)
                return false;
        return unit_own_stop_timeout_ms(unit, 0) > stop_timeout_ms(unit);
}

static struct stop_terms hook_terms(const struct sidecar_config *c, const struct doctor_host *h)
{
        bool is_bound = h->platform == PLATFORM_POD || unit_timeout_is_fixed(h->unit);

        return stop_plan(is_bound ? BY_REBOOT : BY_SERVICE, &(struct stop_options){0}, &c->limits).terms;
}

static bool service_blocks(const struct sidecar_config *c)
{
        return stop_plan(BY_SERVICE, &(struct stop_options){0}, &c->limits).terms.at_limit == LIMIT_NONE;
}

static void judge_timeouts(const struct sidecar_config *c, const struct doctor_host *h, struct findings *f)
{
        const char *access = json_get_text(h->unit, "NotifyAccess");
        const struct stop_terms terms = hook_terms(c, h);
        int64_t wanted_ms = terms.deadline_ms;
        struct reason fix;

        protect_fix(c, &fix);
        if (unit_timeout_is_fixed(h->unit) && wanted_ms > stop_timeout_ms(h->unit))
                findings_add(f, "timeouts", FINDING_FAILED, fix.text,
                             "systemd ends the wait after %" PRId64
                             " s, because NotifyAccess=%s keeps the hook from extending it to %" PRId64 " s",
                             stop_timeout_ms(h->unit) / 1000, access, wanted_ms / 1000);
        else if (unit_timeout_is_fixed(h->unit) && service_blocks(c))
                findings_add(f, "timeouts", FINDING_FAILED, fix.text,
                             "deadline.policy is block, but NotifyAccess=%s keeps the hook from extending "
                             "the unit's timeout",
                             access);
        else if (h->unit && drop_in_shortens_timeout(h->unit))
                findings_add(f, "timeouts", FINDING_FAILED,
                             "delete TimeoutStopSec= from the drop-in " UNIT_DROP_IN
                             ", then run: systemctl daemon-reload",
                             "the drop-in lowers the unit's TimeoutStopSec= to %" PRId64
                             " s, after which systemd kills the broker",
                             stop_timeout_ms(h->unit) / 1000);
        else if (h->reload_ends_wait && !unit_timeout_is_fixed(h->unit) &&
                 stop_timeout_ms(h->unit) != INT64_MAX)
                findings_add(f, "timeouts", FINDING_FAILED,
                             "check that stepdown-generator is in /usr/lib/systemd/system-generators, and "
                             "run: systemctl daemon-reload; or set TimeoutStopSec=infinity",
                             "Stepdown's generator has not run or may not notify systemd, so a daemon-reload "
                             "would end a wait");
        else if (terms.force == FORCE_BY_POLICY)
                findings_add(f, "timeouts", FINDING_FAILED, "set unsafe.policy to wait",
                             "unsafe.policy is force, so an unsafe stop does not wait");
        else if (terms.at_limit == LIMIT_NONE)
                findings_add(f, "timeouts", FINDING_OK, "",
                             "a stop waits until it is safe, except in a reboot");
        else if (stop_plan_is_short(&c->limits, wanted_ms))
                findings_add(f, "timeouts", FINDING_WARNING,
                             "raise drain.deadline, and stop.timeout or the pod's grace period",
                             "the deadline of %" PRId64
                             " s is too short to wait for another broker's restart",
                             wanted_ms / 1000);
        else
                findings_add(f, "timeouts", FINDING_OK, "",
                             "a stop waits up to %" PRId64 " s until it is safe%s", wanted_ms / 1000,
                             stop_terms_are_open(&terms) ? ", and longer while the queue moves" : "");
}

/* --- the host's processes --- */

bool doctor_judge_manager(const json_t *processes, const json_t *unit, struct findings *f)
{
        struct reason why, fix;

        if (host_check_manager(processes, unit, &why, &fix) == 0)
                return true;
        findings_add(f, "manager", FINDING_FAILED, fix.text, "%s", why.text);
        return false;
}

static void judge_presence(const struct sidecar_config *c, const struct doctor_host *h, struct findings *f)
{
        int64_t pid;

        /* The hook lets such a unit stop immediately. */
        if (c->broker_kind == BROKER_KAFKA && json_has_text(h->unit, "ActiveState", "active") &&
            host_liveness(h->processes, json_get_text(h->unit, "Id"), &pid) == LIVENESS_DEAD)
                findings_add(f, "manager", FINDING_FAILED, "restart the unit",
                             "%s is active, but Kafka's process has exited", c->broker_unit);
        for (size_t i = 0; !unit_is_active(h->unit) && i < json_array_size(h->processes); i++) {
                const json_t *p = json_array_get(h->processes, i);

                /* systemd runs no stop command of an inactive unit. */
                if (c->broker_id >= 0 && json_get_int(p, "node_id", -1) == c->broker_id)
                        findings_add(f, "manager", FINDING_FAILED,
                                     "stop that process when `stepdown check` allows it, and start the unit",
                                     "node %" PRId32 " runs as process %" PRId64 ", but %s is inactive",
                                     c->broker_id, json_get_int(p, "pid", 0), c->broker_unit);
        }
}

/* Without the order, a reboot stops @process while the hook still needs it and counts on its vote. */
static void judge_order(const struct sidecar_config *c, const struct doctor_host *h, const json_t *process,
                        const char *what, struct findings *f)
{
        const char *other = json_get_text(process, "unit");
        struct reason fix, target;

        reason_format(&target, UNIT_OUTLAST "%.*s.target",
                      (int)(strlen(other) - strlen(strrchr(other, '.') ?: "")), other);
        /* doctor_judge_processes() reports an unknown unit. */
        if (unit_lists(h->unit, "After", other) || json_get_flag(process, "unit_is_unknown"))
                return;
        if (!other[0] && json_get_flag(process, "contained") &&
            unit_lists(h->unit, "After", "docker.service"))
                return;
        if (!other[0])
                reason_format(&fix, "run it in a system service, and add After= with that service to %s",
                              c->broker_unit);
        else if (unit_lists(h->unit, "After", target.text))
                reason_format(&fix, "systemctl start %.300s", target.text);
        else if (unit_lists(h->unit, "Before", other))
                reason_format(&fix, "order %s after %s instead of before it", c->broker_unit, other);
        else if (c->broker_kind == BROKER_KAFKA)
                protect_fix(c, &fix);
        else
                reason_format(&fix, "add After=%s to %s", other, c->broker_unit);
        findings_add(f, "reboot", FINDING_FAILED, fix.text,
                     "a reboot stops this host's %s (process %" PRId64 ") without waiting for %s", what,
                     json_get_int(process, "pid", 0), c->broker_unit);
}

static void judge_controllers(const struct sidecar_config *c, const struct doctor_host *h, const json_t *own,
                              struct findings *f)
{
        for (size_t i = 0; i < json_array_size(h->processes); i++)
                if (host_needs_controller(own, json_array_get(h->processes, i)))
                        judge_order(c, h, json_array_get(h->processes, i), "controller", f);
}

static void judge_reboot(const struct sidecar_config *c, const struct doctor_host *h, const json_t *own,
                         struct findings *f)
{
        const json_t *p;
        bool uses_zookeeper = c->broker_kind != BROKER_REDPANDA && !json_get_flag(own, "is_kraft");
        size_t at = 0;

        while (uses_zookeeper && (p = host_next_zookeeper(h->processes, h->unit, &at)))
                judge_order(c, h, p, "ZooKeeper server", f);
        judge_controllers(c, h, own, f);
        if ((own || c->broker_kind == BROKER_KAFKA) && host_kafka_escapes(h->processes, h->unit))
                findings_add(f, "reboot", FINDING_FAILED,
                             own ? "start Kafka with User=, setpriv or start-stop-daemon instead of su or "
                                   "sudo, and restart the unit"
                                 : "run the container in the unit's control group, or add After= with its "
                                   "engine's service",
                             "Kafka runs outside %s, so `systemctl stop` waits, but a reboot does not",
                             c->broker_unit);
}

void doctor_judge_processes(const struct sidecar_config *c, const struct doctor_host *h, const json_t *own,
                            struct findings *f)
{
        if (doctor_judge_manager(h->processes, h->unit, f)) {
                judge_presence(c, h, f);
                judge_reboot(c, h, own, f);
        }
        /* A supervisor, a ZooKeeper server or a controller that is hidden would fail the checks above. */
        if (!host_is_fully_visible(h->processes))
                findings_add(
                        f, "processes", FINDING_UNKNOWN, "",
                        "/proc hides processes from the sidecar, so only `stepdown doctor` as root checks "
                        "who manages Kafka and what a reboot stops first");
}

void doctor_judge_host(const struct sidecar_config *c, const struct doctor_host *h, struct findings *f)
{
        struct reason fix;

        if (h->platform == PLATFORM_POD)
                judge_pod_hook(c, h, f);
        else if (h->platform == PLATFORM_OTHER)
                findings_add(f, "hook", FINDING_WARNING,
                             "set broker.unit, or make sure that your supervisor runs: stepdown drain --wait",
                             "broker.unit is empty, so the stop hook cannot be checked");
        else if (!h->unit)
                findings_add(f, "hook", FINDING_FAILED,
                             "set broker.unit to the broker's service and check that D-Bus runs; beside "
                             "Apache Kafka, run: stepdown protect",
                             "%s", h->unit_why.text);
        else
                judge_unit_hook(c, h, f);
        judge_timeouts(c, h, f);
        if (h->unit)
                doctor_judge_processes(c, h, host_kafka_of(h->processes, h->unit), f);
        /* A reboot stops the sidecar, so its open connections and earlier logins are of no use then. */
        if (h->login_failure.text[0])
                findings_add(f, "credentials", FINDING_FAILED,
                             "if a secret has changed, restart the brokers and run `stepdown protect`; "
                             "otherwise check client.properties and the brokers",
                             "a new process, such as the hook in a reboot, cannot log in: %s",
                             h->login_failure.text);
        if (!h->unprotected_unit[0])
                return;
        reason_format(&fix, "run: stepdown protect %s", h->unprotected_unit);
        findings_add(f, "other_units", FINDING_WARNING, fix.text,
                     "%s also runs Kafka on this host, without the stop hook", h->unprotected_unit);
}

/* --- identity --- */

static void judge_mismatch(const struct sidecar_config *c, int32_t actual, const char *source,
                           struct findings *f)
{
        struct reason fix;

        if (c->id_from_name && actual - c->broker_id + c->broker_id_offset >= 0)
                reason_format(&fix, "set broker.id.offset to %" PRId32,
                              actual - c->broker_id + c->broker_id_offset);
        else
                reason_format(&fix, "set broker.id to %" PRId32 ", and list this host's broker first",
                              actual);
        findings_add(f, "identity", FINDING_FAILED, fix.text,
                     "the configuration names node %" PRId32 ", but %s node %" PRId32, c->broker_id, source,
                     actual);
}

/* Only a Stepdown broker reports the invocation of its unit. */
static bool runs_in_another_unit(const struct doctor_host *h, const struct broker_answer *local)
{
        return h->unit && local->invocation_id[0] &&
               strcmp(local->invocation_id, json_get_text(h->unit, "InvocationID")) != 0;
}

void doctor_judge_identity(const struct sidecar_config *c, const struct doctor_host *h,
                           const struct broker_answer *local, const char *why, struct findings *f)
{
        f->broker = c->broker_id >= 0 ? c->broker_id : local ? local->broker : -1;
        if (f->broker < 0)
                findings_add(f, "identity", FINDING_FAILED, "set broker.id to this node's ID",
                             "cannot determine which node this is: %s", why);
        else if (h->node_id >= 0 && h->node_id != f->broker)
                judge_mismatch(c, h->node_id, "the unit runs", f);
        /* The unit's own file outranks the first address: beside a controller, that is another unit's broker.
         */
        else if (h->node_id >= 0)
                findings_add(f, "identity", FINDING_OK, "", "%s runs node %" PRId32, c->broker_unit,
                             h->node_id);
        else if (h->unit && !unit_is_active(h->unit))
                findings_add(f, "identity", FINDING_WARNING, "start the unit, and check again",
                             "node %" PRId32 " is configured, but %s does not run", f->broker,
                             c->broker_unit);
        else if (local && local->broker != f->broker)
                judge_mismatch(c, local->broker, "the broker at the first address is", f);
        else if (local && runs_in_another_unit(h, local))
                findings_add(f, "identity", FINDING_FAILED,
                             "set broker.id and the first of admin.endpoints to this host's broker",
                             "broker %" PRId32 " at the first address does not run in this host's %s",
                             f->broker, c->broker_unit);
        else if (local)
                findings_add(f, "identity", FINDING_OK, "",
                             "the local broker confirms that it is node %" PRId32, f->broker);
        else
                findings_add(
                        f, "identity", FINDING_WARNING,
                        "start the broker and list its address first; a controller cannot confirm its ID",
                        "node %" PRId32 " is configured, but not confirmed: %s", f->broker, why);
}

/* --- the cluster --- */

/* A stop that is unsafe at present is still protected: it waits. */
void doctor_judge_check(const struct check_doc *check, struct findings *f)
{
        const struct stop_facts facts = check_facts(check);
        const struct layout_flaw flaw = layout_judge(&facts);
        struct reason why;

        if (check->common.freshness == DOC_NO_ZOOKEEPER)
                findings_add(f, "controller", FINDING_FAILED, "restore ZooKeeper's quorum",
                             "the controller cannot reach ZooKeeper, so no leader can move");
        else
                findings_add(f, "controller", FINDING_OK, "",
                             "the controller responds, and can judge a stop of broker %" PRId32, f->broker);
        check_explain(check, flaw.cause, &why);
        if (flaw.cause != CAUSE_NONE)
                findings_add(f, "layout", flaw.fails ? FINDING_FAILED : FINDING_WARNING, flaw.fix, "%s",
                             why.text);
}

void doctor_judge_queue(const struct sidecar_config *c, const struct doctor_host *h, struct queue_report q,
                        struct findings *f)
{
        const struct stop_terms terms = hook_terms(c, h);
        int64_t limit_ms = stop_plan_queue_limit_ms(&c->limits, &terms);
        bool measured = q.turn_ms != QUEUE_UNKNOWN;
        struct reason turn = {"no restart has been measured yet"};
        int64_t each_ms;
        bool fits;

        if (h->unit && !service_blocks(c))
                findings_add(f, "deadline_policy", FINDING_WARNING, "set deadline.policy: block",
                             "a stop that is still unsafe at its deadline goes ahead");
        if (limit_ms == DRAIN_NEVER || q.nodes < 2)
                return;
        each_ms = limit_ms / (q.nodes - 1);
        if (measured)
                reason_format(&turn, "a restart takes about %" PRId64 " s", q.turn_ms / 1000);
        fits = each_ms >= (measured ? q.turn_ms : PLAUSIBLE_TURN_MS);
        findings_add(f, "queue", fits ? FINDING_OK : FINDING_WARNING,
                     fits ? "" : "raise or remove drain.deadline and stop.timeout",
                     "if all %" PRId32 " nodes restart together, each has %" PRId64
                     " s before the last stop is forced; %s",
                     q.nodes, each_ms / 1000, turn.text);
}
