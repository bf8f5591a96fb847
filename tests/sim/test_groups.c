/* Seeded simulation of a group under both protocols, with crashing clients, lost responses, failed
 * allocations, and coordinator moves that lose the unreplicated end of the log.
 * STEPDOWN_SIM_RUNS sets the number of seeds. */
#include "tests/unit/group/fixture.h"

#include <stdio.h>

enum { CLIENTS = 4, FAULTY_STEPS = 600, STEP_MS = 50 };

struct client {
        const char *instance;
        struct wire_str id;
        int32_t epoch; /* or generation; 0: must join */
        unsigned owned;
        bool resend; /* KIP-848: the next heartbeat has every field */
        struct group_call *call;
        int64_t sent_ms, session_end_ms, asleep_until_ms;
};

struct sim {
        struct rig rig;
        unsigned seed, random;
        bool classic, faulty;
        struct client clients[CLIENTS];
        int64_t counter, n_acked;
        struct {
                int64_t offset;
                int32_t generation;
                const struct client *by;
        } acked[RIG_PARTITIONS];
};

#define EXPECT(s, condition)                                                                                 \
        do {                                                                                                 \
                if (!(condition))                                                                            \
                        fail_msg("seed %u: %s", (s)->seed, #condition);                                      \
        } while (0)

static bool fault(struct sim *s, int one_in)
{
        return s->faulty && rand_r(&s->random) % one_in == 0;
}

static void restart(struct sim *s, struct client *c)
{
        char id[32];

        (void)snprintf(id, sizeof(id), "m%lld", (long long)++s->counter);
        *c = (struct client){.instance = c->instance,
                             .id = s->classic ? NOBODY
                                              : wire_str(arena_strndup(&s->rig.arena, id, strlen(id)))};
}

static struct group_call *consumer_beat(struct sim *s, const struct client *c, int32_t epoch)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(&s->rig, c->id, epoch, c->owned);

        req.instance_id = wire_str(c->instance);
        req.rebalance_timeout_ms = INT32_MAX;
        req.server_assignor = wire_str(s->seed % 3 ? "uniform" : "range");
        if (epoch > 0 && !c->resend)
                req.rebalance_timeout_ms = req.subscribed_topic_names.n = req.topic_partitions.n = -1;
        return rig_send(&s->rig, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &req);
}

static struct group_call *next_request(struct sim *s, struct client *c)
{
        const struct join_group_request join = rig_join_request(c->id, c->instance);
        int32_t partition = rand_r(&s->random) % (2 * RIG_PARTITIONS);

        s->rig.fail_allocation = fault(s, 20) ? 1 + rand_r(&s->random) % 24 : 0;
        c->sent_ms = s->rig.env.now_ms;
        if (c->owned & 1U << partition)
                return rig_commit(&s->rig, c->id, c->epoch, partition, ++s->counter);
        if (!s->classic)
                return consumer_beat(s, c, c->epoch);
        return c->epoch > 0 ? rig_heartbeat(&s->rig, c->id, c->epoch)
                            : rig_send(&s->rig, KEY_JOIN_GROUP, 9, &join);
}

static void on_committed(struct sim *s, const struct client *c, const struct offset_commit_request *req)
{
        const struct offset_commit_request_partition *p = req->topics.items[0].partitions.items;
        __auto_type acked = &s->acked[p->partition_index];
        int32_t generation = req->generation_id_or_member_epoch;

        s->n_acked++;
        if (p->committed_offset < acked->offset)
                return;
        /* A former owner never overwrites its successor's commit. */
        EXPECT(s, acked->by == c || generation > acked->generation);
        acked->offset = p->committed_offset;
        acked->generation = generation;
        acked->by = c;
}

static void on_response(struct sim *s, struct client *c, const struct group_call *call, int16_t error)
{
        const struct consumer_group_heartbeat_response *beat = call->response;
        const struct join_group_response *join = call->response;
        const struct sync_group_response *sync = call->response;

        if (error == KAFKA_NOT_COORDINATOR || error == KAFKA_NETWORK_EXCEPTION ||
            error == KAFKA_STALE_MEMBER_EPOCH) {
                c->resend = true;
        } else if (error == KAFKA_MEMBER_ID_REQUIRED) {
                c->id = join->member_id;
        } else if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_INSTANCE_ID) {
                restart(s, c);
        } else if (error != KAFKA_NONE) {
                c->epoch = 0;
                c->owned = 0;
        } else if (call->key == KEY_OFFSET_COMMIT) {
                on_committed(s, c, call->request);
        } else if (call->key == KEY_JOIN_GROUP) {
                c->id = join->member_id;
                c->call = rig_sync(&s->rig, join);
        } else if (call->key == KEY_SYNC_GROUP) {
                c->epoch = ((const struct sync_group_request *)call->request)->generation_id;
                c->owned = sync->assignment.len > 0 ? sync->assignment.data[0] : 0;
        } else if (call->key == KEY_CONSUMER_GROUP_HEARTBEAT) {
                c->epoch = beat->member_epoch;
                c->resend = beat->assignment && rig_mask(beat->assignment) != c->owned;
                c->owned = beat->assignment ? rig_mask(beat->assignment) : c->owned;
                c->session_end_ms = c->sent_ms + RIG_SESSION_MS;
        }
}

static void act(struct sim *s, struct client *c)
{
        const struct group_call *call = c->call;

        if (s->rig.env.now_ms < c->asleep_until_ms)
                return;
        if (fault(s, 150)) {
                c->asleep_until_ms = s->rig.env.now_ms + rand_r(&s->random) % (2 * RIG_SESSION_MS);
        } else if (fault(s, 40)) {
                if (!s->classic && !fault(s, 4))
                        consumer_beat(s, c, c->instance ? -2 : -1);
                if (s->classic && !fault(s, 4))
                        rig_send(
                                &s->rig, KEY_LEAVE_GROUP, 1,
                                &(struct leave_group_request){.group_id = wire_str("g"), .member_id = c->id});
                restart(s, c);
        } else if (!call) {
                c->call = next_request(s, c);
        } else if (fault(s, 20)) {
                on_response(s, c, TAKE_PTR(c->call), KAFKA_NETWORK_EXCEPTION);
        } else if (rig_error(call) != UNANSWERED) {
                on_response(s, c, TAKE_PTR(c->call), rig_error(call));
        }
}

/* Returns the owned partitions, after checking that each has one owner. */
static unsigned check_exclusive(struct sim *s)
{
        unsigned all = 0;

        for (const struct client *c = s->clients; c < s->clients + CLIENTS; c++)
                if (s->classic || s->rig.env.now_ms < c->session_end_ms) {
                        EXPECT(s, (all & c->owned) == 0);
                        all |= c->owned;
                }
        return all;
}

static void move(struct sim *s)
{
        rig_move(&s->rig, rand_r(&s->random) % 2);
        for (int32_t p = 0; p < RIG_PARTITIONS; p++)
                EXPECT(s, !s->acked[p].by || rig_committed(&s->rig, p) >= s->acked[p].offset);
}

static void run_steps(struct sim *s, int n)
{
        for (int i = 0; i < n; i++) {
                act(s, &s->clients[(s->faulty ? rand_r(&s->random) : i) % CLIENTS]);
                if (fault(s, 60))
                        move(s);
                if (!fault(s, 2))
                        rig_replicate(&s->rig);
                rig_advance(&s->rig, STEP_MS);
                if (!s->classic)
                        check_exclusive(s);
        }
}

static void run(unsigned seed, bool classic)
{
        struct sim s = {.seed = seed,
                        .random = seed,
                        .classic = classic,
                        .faulty = true,
                        .clients = {{.instance = "x"}, {.instance = seed % 2 ? "y" : NULL}}};
        int64_t rebalances;

        rig_init(&s.rig);
        s.rig.lagging = true;
        s.rig.env.options.initial_rebalance_delay_ms = seed % 5 * 100;
        for (int i = 0; i < CLIENTS; i++)
                restart(&s, &s.clients[i]);
        run_steps(&s, FAULTY_STEPS);
        s.faulty = false;
        run_steps(&s, 6 * RIG_SESSION_MS / STEP_MS);
        rebalances = s.rig.env.rebalances;
        for (int i = 0; i < 3; i++) {
                EXPECT(&s, check_exclusive(&s) == (1U << RIG_PARTITIONS) - 1);
                move(&s);
                run_steps(&s, 40);
        }
        EXPECT(&s, s.rig.env.rebalances == rebalances && s.n_acked > 0);
        for (int i = 0; i < CLIENTS; i++)
                EXPECT(&s, s.clients[i].owned != 0);
        rig_done(&s.rig);
}

static void run_seeds(bool classic)
{
        const char *runs = getenv("STEPDOWN_SIM_RUNS");

        for (unsigned seed = 1; seed <= (runs ? strtoul(runs, NULL, 10) : 1000); seed++)
                run(seed, classic);
}

static void classic_groups_converge_and_keep_their_offsets(void **state)
{
        (void)state;
        run_seeds(true);
}

static void consumer_groups_converge_and_keep_their_offsets(void **state)
{
        (void)state;
        run_seeds(false);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(classic_groups_converge_and_keep_their_offsets),
                cmocka_unit_test(consumer_groups_converge_and_keep_their_offsets),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
