#include "scene_view.h"

#include <assert.h>
#include <string.h>

#include "driver/kafka/step_internal.h"
#include "../sim/fake_kafka.h"

#define OWN      1
#define OUTSIDER 4     /* shares no partition with it */
#define WALL_MS  90000 /* at the time 0, so that the first turn by the clock of broker 1 begins at 30 s */

static struct fake_kafka cluster;
static struct fake_client driver;
static bool lacks_slot, is_slot_forbidden;

void scene_view_begin(void)
{
        fake_client_init(&driver, OWN);
        scene_view_heal();
}

void scene_view_heal(void)
{
        fake_init(&cluster, FAKE_ZOOKEEPER);
        cluster.now.partitions[0] = cluster.now.partitions[1]; /* on the brokers 2 to 4 */
        cluster.now.n_partitions = 1;
        driver.blind_to = 0;
        lacks_slot = is_slot_forbidden = false;
}

static void add_partition(const char *isr)
{
        struct fake_partition p = {.order = {1, 2, 3}, .n_replicas = 3};

        for (int32_t id = 1; id <= p.n_replicas; id++) {
                if (strchr(isr, '0' + id))
                        p.isr[p.n_isr++] = id;
                else
                        p.lost |= (uint8_t)(1 << id);
        }
        assert(p.n_isr > 0 && cluster.now.n_partitions < FAKE_PARTITIONS);
        p.leader = p.isr[0];
        cluster.now.partitions[cluster.now.n_partitions++] = p;
}

static void lose_peers(bool has_route)
{
        cluster.now.zookeeper_down = true;
        for (int32_t id = OWN + 1; id <= cluster.n_nodes; id++) {
                cluster.now.nodes[id].up = has_route;
                cluster.now.nodes[id].unreachable = !has_route;
                driver.blind_to |= (uint8_t)(has_route << id);
        }
}

bool scene_view_apply(const char *word)
{
        if (strncmp(word, "isr:", 4) == 0) {
                add_partition(word + 4);
        } else if (strcmp(word, "unclean") == 0) {
                cluster.now.partitions[cluster.now.n_partitions - 1].unclean = true;
        } else if (strcmp(word, "no_route") == 0) {
                lose_peers(false);
        } else if (strcmp(word, "peers_silent") == 0) {
                lose_peers(true);
        } else if (strcmp(word, "absentee") == 0) {
                cluster.now.nodes[OUTSIDER].up = false;
                fake_fence(&cluster, OUTSIDER);
        } else if (strcmp(word, "topic_unreadable") == 0) {
                lacks_slot = true;
        } else if (strcmp(word, "topic_forbidden") == 0) {
                lacks_slot = is_slot_forbidden = true;
        } else {
                return false;
        }
        return true;
}

void scene_view_add_exits(const struct stop_request *ask, const struct stop_attempt *attempt,
                          struct wait_budgets budgets, bool is_gate, int64_t now_ms, struct stop_facts *facts)
{
        struct step *s = &driver.step;

        driver.ask = *ask;
        driver.attempt = *attempt;
        driver.request = (struct driver_request){.op = DRIVER_DRAIN_START, .broker = OWN, .ask = &driver.ask};
        driver.memory.budgets = budgets;
        driver.memory.is_gate = is_gate;
        fake_begin(&cluster, &driver);
        (void)fake_perform(&cluster, &driver, STEP_VIEW);
        (void)fake_perform(&cluster, &driver, STEP_ASSESS);
        s->access = lacks_slot ? SLOT_UNAVAILABLE : SLOT_READ;
        s->slot_is_forbidden = is_slot_forbidden;
        s->now_ms = now_ms;
        s->wall_ms = WALL_MS + now_ms;
        step_add_exits(s, facts);
}
