#include "doctor/shutdown_core.h"

#define SHARED_HOST "shared_host"

void doctor_judge_cluster_shutdown(enum broker_kind kind, bool in_effect, struct findings *f)
{
        if (!in_effect)
                return;
        findings_add(f, "cluster_shutdown", FINDING_FAILED,
                     "to call it off, run on any broker's host: stepdown drain --undo",
                     "a cluster shutdown is in effect, so no stop waits; it ends when a stopped broker "
                     "starts again, or %s",
                     kind == BROKER_KAFKA ? "ten minutes after its declaration"
                                          : "when the last lease of the drain slot expires");
}

void doctor_judge_override(bool forced, bool declared, const char *config_path, struct findings *f)
{
        struct reason fix;

        if (!forced && !declared)
                return;
        reason_format(&fix, "to take it back, run: stepdown drain --undo%s%s",
                      config_path[0] ? " --config " : "", config_path);
        findings_add(f, "override", FINDING_FAILED, fix.text, "%s, so the next stop of this node %s not wait",
                     forced ? "an operator has forced a drain"
                            : "a cluster shutdown was declared on this host",
                     forced ? "does" : "may");
}

void doctor_judge_habits(const struct sidecar_config *config, struct findings *f)
{
        if (config->shutdown_detect)
                findings_add(f, "shutdown_detection", FINDING_WARNING,
                             "set shutdown.detect: false, and declare shutdowns with stepdown drain "
                             "--cluster-shutdown",
                             "systemctl stop on all hosts at once is taken for a cluster shutdown, even if "
                             "it is a mistake");
        if (!config->http_listener[0])
                findings_add(f, "alerts", FINDING_WARNING,
                             "set http.listener, scrape its /metrics, and load Stepdown's alert rules",
                             "nothing exports the metrics for alerts, so a stop that waits or lacks "
                             "protection may go unnoticed");
}

static void judge_nodes(const struct host_report *host, const struct stop_facts *together, struct findings *f)
{
        struct reason text;

        host_report_name_nodes(host, f->broker, &text);
        if (!together || (together->cure[CAUSE_HOST_UNKNOWN] != STOP_WAIT_NOTHING && !host->text.text[0])) {
                findings_add(f, SHARED_HOST, FINDING_UNKNOWN, "",
                             "%s stop together in a reboot, but that stop cannot be checked", text.text);
        } else if (together->cure[CAUSE_TOO_FEW_REPLICAS] != STOP_WAIT_NOTHING) {
                /* Every reboot rejects writes to topics whose replication promises otherwise. */
                host_report_explain(host, f->broker, CAUSE_TOO_FEW_REPLICAS, &text);
                findings_add(f, SHARED_HOST, FINDING_FAILED,
                             "give the brokers of one host the same broker.rack, and reassign the partitions "
                             "that they share",
                             "%s", text.text);
        } else if (together->cure[CAUSE_TOO_FEW_VOTERS] != STOP_WAIT_NOTHING) {
                /* The leaders keep serving without a quorum, as in the check "layout". */
                host_report_explain(host, f->broker, CAUSE_TOO_FEW_VOTERS, &text);
                findings_add(f, SHARED_HOST, FINDING_WARNING, "run controllers on at least three hosts", "%s",
                             text.text);
        } else {
                findings_add(f, SHARED_HOST, FINDING_OK, "", "a reboot waits until %s can stop together%s%s",
                             text.text, host->text.text[0] ? "; " : "", host->text.text);
        }
}

static void judge_ensemble(const struct host_report *host, struct findings *f)
{
        const char *text = host->text.text;

        switch (host->stop.ensemble) {
        /* A reboot that is unsafe at present is still protected: it waits. */
        case ENSEMBLE_SURVIVES:
        case ENSEMBLE_AT_RISK:
                findings_add(f, SHARED_HOST, FINDING_OK, "", "a reboot waits for ZooKeeper's quorum; %s",
                             text);
                break;
        /* In the other cases a reboot still waits for its turn and for the replicas. */
        case ENSEMBLE_TOO_SMALL:
                findings_add(f, SHARED_HOST, FINDING_WARNING, "run ZooKeeper servers on at least three hosts",
                             "%s", text);
                break;
        case ENSEMBLE_STOPPED:
                findings_add(f, SHARED_HOST, FINDING_WARNING, "start ZooKeeper", "%s", text);
                break;
        case ENSEMBLE_UNKNOWN:
        case ENSEMBLE_PENDING:
                findings_add(f, SHARED_HOST, FINDING_UNKNOWN, "", "%s", text);
                break;
        default:
                break;
        }
}

void doctor_judge_shared_host(const struct host_report *host, const struct stop_facts *together,
                              struct findings *f)
{
        judge_ensemble(host, f);
        if (host->stop.n_neighbours > 0)
                judge_nodes(host, together, f);
}
