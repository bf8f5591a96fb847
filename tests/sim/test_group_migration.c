/* Seeded simulation of a group whose members restart with either protocol, eager or cooperative, with lost
 * responses, failed allocations, and coordinator moves that lose the unreplicated end of the log. Live
 * members stay within their sessions, so no partition may ever have two owners, and no member may get an
 * error that is fatal for a real client. STEPDOWN_SIM_RUNS sets the number of seeds. */
#include "tests/unit/group/fixture.h"

#include <stdio.h>

#include "group/group.h"
#include "tests/unit/group/rig_consumer.h"

enum { CLIENTS = 4, FAULTY_STEPS = 1200, STEP_MS = 20 };
enum kind { EAGER, COOPERATIVE, MODERN, N_KINDS };

struct client {
        enum kind kind;
        struct rig_consumer is;
        bool must_join;
        struct group_call *call;
};

struct sim {
        struct rig rig;
        unsigned seed, random;
        bool faulty, was_modern;
        struct client clients[CLIENTS];
        int64_t counter, conversions;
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

static void restart(struct sim *s, struct client *c, enum kind kind)
{
        char id[32];

        (void)snprintf(id, sizeof(id), "m%lld", (long long)++s->counter);
        *c = (struct client){
                .kind = kind, .is = {.instance = c->is.instance, .id = NOBODY}, .must_join = true};
        if (kind == MODERN)
                c->is.id = wire_str(arena_strndup(&s->rig.arena, id, strlen(id)));
}

static struct group_call *beat(struct sim *s, const struct client *c, int32_t epoch)
{
        struct consumer_group_heartbeat_request req = rig_beat_request(&s->rig, c->is.id, epoch, c->is.owned);

        req.instance_id = wire_str(c->is.instance);
        return rig_send(&s->rig, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &req);
}

static struct group_call *next_request(struct sim *s, struct client *c)
{
        s->rig.fail_allocation = fault(s, 20) ? 1 + rand_r(&s->random) % 80 : 0;
        if (c->kind == MODERN)
                return beat(s, c, c->is.generation);
        if (!c->must_join)
                return rig_consumer_heartbeat(&s->rig, &c->is);
        if (c->kind == EAGER)
                c->is.owned = 0;
        return rig_consumer_join(&s->rig, &c->is, 9);
}

static void on_error(struct sim *s, struct client *c, const struct group_call *call, int16_t error)
{
        if (error == KAFKA_MEMBER_ID_REQUIRED) {
                c->is.id = ((const struct join_group_response *)call->response)->member_id;
        } else if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_INSTANCE_ID) {
                /* A static member is fenced by its own JoinGroup whose response was lost. */
                EXPECT(s, c->is.owned == 0 || c->must_join);
                restart(s, c, c->kind);
        } else if (error == KAFKA_ILLEGAL_GENERATION || error == KAFKA_FENCED_MEMBER_EPOCH) {
                c->is.owned = 0;
                c->is.generation = 0;
                c->must_join = true;
        } else if (error == KAFKA_REBALANCE_IN_PROGRESS) {
                c->must_join = true;
        } else {
                /* The instance's predecessor may have crashed. */
                EXPECT(s, error == KAFKA_NOT_COORDINATOR || error == KAFKA_NETWORK_EXCEPTION ||
                                  error == KAFKA_UNRELEASED_INSTANCE_ID);
        }
}

static void on_response(struct sim *s, struct client *c, const struct group_call *call)
{
        const struct consumer_group_heartbeat_response *modern = call->response;
        const struct join_group_response *join = call->response;

        if (rig_error(call) != KAFKA_NONE) {
                on_error(s, c, call, rig_error(call));
        } else if (call->key == KEY_JOIN_GROUP) {
                c->is.id = join->member_id;
                c->is.generation = join->generation_id;
                c->call = rig_consumer_sync(&s->rig, &c->is, join);
        } else if (call->key == KEY_SYNC_GROUP) {
                unsigned assigned = rig_synced_mask(&s->rig, call);

                c->must_join = (c->is.owned & ~assigned) != 0;
                c->is.owned = assigned;
        } else if (call->key == KEY_CONSUMER_GROUP_HEARTBEAT) {
                c->is.generation = modern->member_epoch;
                c->is.owned = rig_mask(modern->assignment);
                c->must_join = false;
        }
}

static void redeploy(struct sim *s, struct client *c, enum kind kind)
{
        bool crashes = fault(s, 12);

        c->is.owned = 0;
        if (!crashes && c->kind == MODERN)
                beat(s, c, c->is.instance ? -2 : -1);
        else if (!crashes && !c->is.instance)
                rig_consumer_leave(&s->rig, &c->is);
        restart(s, c, kind);
}

static void act(struct sim *s, struct client *c)
{
        if (fault(s, 25))
                redeploy(s, c, (enum kind)(rand_r(&s->random) % N_KINDS));
        else if (!c->call)
                c->call = next_request(s, c);
        else if (fault(s, 20))
                c->call = NULL;
        else if (rig_error(c->call) != UNANSWERED)
                on_response(s, c, TAKE_PTR(c->call));
}

/* Returns the owned partitions, after checking that each has one owner. */
static unsigned check_exclusive(struct sim *s)
{
        unsigned all = 0;

        for (const struct client *c = s->clients; c < s->clients + CLIENTS; c++) {
                EXPECT(s, (all & c->is.owned) == 0);
                all |= c->is.owned;
        }
        return all;
}

static void run_steps(struct sim *s, int n)
{
        for (int i = 0; i < n; i++) {
                const struct group *g;

                act(s, &s->clients[(s->faulty ? rand_r(&s->random) : i) % CLIENTS]);
                if (fault(s, 100))
                        rig_move(&s->rig, rand_r(&s->random) % 2);
                if (!fault(s, 2))
                        rig_replicate(&s->rig);
                rig_advance(&s->rig, STEP_MS);
                check_exclusive(s);
                g = find_named(s->rig.shard->groups, wire_str("g"));
                s->conversions += g && (g->consumer != NULL) != s->was_modern;
                s->was_modern = g && g->consumer;
        }
}

static void expect_convergence(struct sim *s)
{
        bool has_modern = false;
        int64_t rebalances;

        run_steps(s, (RIG_REBALANCE_MS + 2 * RIG_SESSION_MS) / STEP_MS);
        rebalances = s->rig.env.rebalances;
        rig_move(&s->rig, true);
        run_steps(s, 40);
        EXPECT(s, s->rig.env.rebalances == rebalances && check_exclusive(s) == (1U << RIG_PARTITIONS) - 1);
        for (int i = 0; i < CLIENTS; i++) {
                EXPECT(s, s->clients[i].is.owned != 0);
                has_modern |= s->clients[i].kind == MODERN;
        }
        EXPECT(s, s->was_modern == has_modern);
}

static int64_t run(unsigned seed)
{
        struct sim s = {.seed = seed, .random = seed, .faulty = true};

        rig_init(&s.rig);
        s.rig.lagging = true;
        s.rig.env.options.initial_rebalance_delay_ms = seed % 5 * 100;
        s.clients[0].is.instance = seed % 2 ? "x" : NULL;
        for (int i = 0; i < CLIENTS; i++)
                restart(&s, &s.clients[i], COOPERATIVE);
        run_steps(&s, FAULTY_STEPS);
        s.faulty = false;
        expect_convergence(&s);
        rig_done(&s.rig);
        return s.conversions;
}

static void no_partition_has_two_owners_while_members_change_their_protocol(void **state)
{
        const char *text = getenv("STEPDOWN_SIM_RUNS");
        unsigned runs = text ? (unsigned)strtoul(text, NULL, 10) : 300;
        int64_t conversions = 0;

        (void)state;
        for (unsigned seed = 1; seed <= runs; seed++)
                conversions += run(seed);
        print_message("%lld conversions\n", (long long)conversions);
        assert_true(conversions >= runs);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_partition_has_two_owners_while_members_change_their_protocol),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
