#include "doctor/production_core.h"

#include <inttypes.h>
#include <string.h>

#include "driver/outdated_core.h"

#define ENSEMBLE_MIN 3 /* the smallest whose majority survives the loss of a server */
#define RACKS_MIN    3 /* with fewer, one rack holds two of three replicas */

static bool is_set(const char *text)
{
        return text && text[0];
}

static bool is_first_of_rack(const struct doc_member *brokers, size_t index)
{
        for (size_t i = 0; i < index; i++)
                if (strcmp(brokers[i].rack, brokers[index].rack) == 0)
                        return false;
        return true;
}

static void judge_racks(const struct cluster_doc *cluster, struct findings *f)
{
        int racks = 0;

        for (size_t i = 0; i < cluster->brokers.n; i++) {
                const struct doc_member *broker = &cluster->brokers.items[i];

                /* Placement ignores all racks while one broker has none. */
                if (!is_set(broker->rack)) {
                        findings_add(f, "racks", FINDING_WARNING, "set broker.rack on every broker",
                                     "broker %" PRId32
                                     " has no rack, so new topics are not spread across racks",
                                     broker->id);
                        return;
                }
                racks += is_first_of_rack(cluster->brokers.items, i);
        }
        if (racks < RACKS_MIN)
                findings_add(f, "racks", FINDING_WARNING,
                             "start any offline brokers, and spread the brokers across three racks",
                             "the running brokers are in fewer than three racks, so the loss of one rack may "
                             "stop writes");
}

static void judge_ensemble(const char *connect, struct findings *f)
{
        int servers = 1;

        for (const char *at = connect; *at && *at != '/'; at++)
                servers += *at == ',';
        if (servers < ENSEMBLE_MIN)
                findings_add(f, "zookeeper", FINDING_WARNING,
                             "run three ZooKeeper servers, and list each of them in zookeeper.connect",
                             "zookeeper.connect lists fewer than three servers, so the loss of one may stop "
                             "all leader elections");
}

void doctor_judge_redundancy(const struct cluster_doc *cluster, const char *why, struct findings *f)
{
        if (!cluster) {
                findings_add(f, "racks", FINDING_UNKNOWN, "", "%s", why);
                findings_add(f, "zookeeper", FINDING_UNKNOWN, "", "%s", why);
                return;
        }
        /* Such brokers omit reports on which the other checks, and every stop, rely. */
        if (cluster_is_outdated(cluster)) {
                findings_add(f, "release", FINDING_FAILED, OUTDATED_FIX, OUTDATED_TEXT);
                return;
        }
        judge_racks(cluster, f);
        judge_ensemble(cluster->zookeeper_connect, f);
}

void doctor_judge_voters(const char *absent, struct findings *f)
{
        /* The others may still have a quorum, so nothing else shows that the next failure would end it. */
        if (is_set(absent))
                findings_add(f, "zookeeper", FINDING_WARNING,
                             "start each of these servers, or read its log and that of any tunnel to it",
                             "ZooKeeper has no voting server at %.600s", absent);
}

void doctor_judge_admin_access(const struct http_identity *accepted, struct findings *f)
{
        if (!is_set(accepted->token) && !is_set(accepted->cert))
                findings_add(f, "admin_token", FINDING_WARNING,
                             "set admin.token.file for all sidecars, and then for the brokers",
                             "any client that reaches the admin listener can drain a broker");
}
