/* Seeded schedules of stops, crashes and demotions among eight brokers, decided by the controller's real
 * slot, safety and election cores. Racks and replicas are random, so brokers of one rack often share a
 * partition. test_sim.c has the messages and logs of one partition; here every decision takes effect
 * immediately. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "controller/model/slot_core.h"
#include "controller/model/stop_check_core.h"

#define RUNS        5000
#define TICKS       200
#define BROKERS     8
#define PARTITIONS  3
#define MAX_HOLDERS 3

struct partition {
        int32_t replicas[BROKERS], isr[BROKERS];
        int32_t n_replicas, n_isr, leader, min_isr;
};

static struct {
        struct {
                bool up;
                int64_t epoch;
                enum leader_rank rank;
                const char *rack;
        } brokers[BROKERS];
        struct partition partitions[PARTITIONS];
        struct znode_slot slot;
        struct slot_now now;
        unsigned random;
        bool trusts_racks; /* the guard that is removed */
        const char *violation;
        int admitted, by_rack, by_notice, demoted;
} sim;

static int32_t below(int32_t n)
{
        return rand_r(&sim.random) % n;
}

static void expect(bool holds, const char *violation)
{
        sim.violation = sim.violation ?: holds ? NULL : violation;
}

static bool drains(int32_t id)
{
        const struct slot_holder *h = slot_holder_of(&sim.slot, id);

        return h && h->state == SLOT_DRAINING;
}

static bool is_behind(const struct partition *p, int32_t id)
{
        return ids_contain(p->replicas, p->n_replicas, id) && !ids_contain(p->isr, p->n_isr, id);
}

/* A draining follower may or may not have stopped fetching yet. */
static struct election_input input_of(const struct partition *p, struct election_replica *replicas)
{
        for (int32_t i = 0; i < p->n_replicas; i++) {
                int32_t id = p->replicas[i];

                replicas[i] = (struct election_replica){.id = id,
                                                        .assigned = true,
                                                        .alive = sim.brokers[id].up,
                                                        .draining = drains(id),
                                                        .stopped = below(8) == 0,
                                                        .rank = sim.brokers[id].rank};
        }
        return (struct election_input){.has_state = true,
                                       .prefer = below(4) == 0,
                                       .leader = p->leader,
                                       .min_isr = p->min_isr,
                                       .isr = p->isr,
                                       .n_isr = p->n_isr,
                                       .replicas = replicas,
                                       .n_replicas = p->n_replicas};
}

static void elect(struct partition *p)
{
        struct election_replica replicas[BROKERS];
        const struct election_input in = input_of(p, replicas);
        struct election_result result;

        election_decide(&in, &result);
        for (int32_t i = 0; i < p->n_isr; i++) {
                int32_t id = p->isr[i];

                if (!sim.brokers[id].up || drains(id))
                        continue;
                expect(ids_contain(result.isr, result.n_isr, id), "a healthy replica leaves the ISR");
                expect(result.leader >= 0 && sim.brokers[result.leader].rank <= sim.brokers[id].rank,
                       "a replica of an earlier rank could lead");
        }
        sim.demoted += result.kind == ELECTION_DEMOTED;
        p->leader = result.leader;
        p->n_isr = result.n_isr;
        memcpy(p->isr, result.isr, (size_t)p->n_isr * sizeof(*p->isr));
}

static size_t list_peers(struct slot_peer peers[BROKERS])
{
        size_t n = 0;

        for (int32_t id = 0; id < BROKERS; id++) {
                peers[n] = (struct slot_peer){.id = id, .epoch = sim.brokers[id].epoch};
                for (int32_t i = 0; i < PARTITIONS; i++)
                        peers[n].missing += is_behind(&sim.partitions[i], id);
                n += sim.brokers[id].up;
        }
        return n;
}

/* The oracle shares no code with the safety check. */
static void check_admission(int32_t id, bool joined)
{
        bool leaving = sim.brokers[id].rank == RANK_LEAVING;

        for (const struct partition *p = sim.partitions; p < sim.partitions + PARTITIONS; p++) {
                int32_t left = 0;

                for (int32_t i = 0; i < p->n_isr; i++)
                        left += !drains(p->isr[i]) &&
                                (leaving || sim.brokers[p->isr[i]].rank != RANK_LEAVING);
                expect(!ids_contain(p->isr, p->n_isr, id) || p->n_isr < p->min_isr || left >= p->min_isr,
                       "the admitted stops take a partition below its min ISR");
        }
        for (size_t i = 0; joined && !leaving && i < sim.slot.n_holders; i++)
                expect(i < MAX_HOLDERS &&
                               sim.brokers[sim.slot.holders[i].broker].rack == sim.brokers[id].rack,
                       "a broker has joined another rack, or too many holders");
        sim.admitted++;
        sim.by_rack += joined && !leaving;
        sim.by_notice += joined && leaving;
}

static void request_stop(int32_t id)
{
        struct slot_ask a = {.broker = id,
                             .epoch = sim.brokers[id].epoch,
                             .named_epoch = sim.brokers[id].epoch,
                             .drain_id = "d",
                             .terms.intent = STOP_INTENT_RESTART,
                             .sharing = {.rack = sim.brokers[id].rack,
                                         .max_holders = MAX_HOLDERS,
                                         .leaving = sim.brokers[id].rank == RANK_LEAVING}};
        bool joins = sim.slot.n_holders > 0 && !slot_holder_of(&sim.slot, id);
        struct election_replica replicas[BROKERS];
        const struct slot_holder *holder;
        struct slot_peer peers[BROKERS];
        struct stop_check sum = {0};

        for (const struct partition *p = sim.partitions; p < sim.partitions + PARTITIONS; p++) {
                struct stop_check_item item = {0};

                stop_check_judge(&(struct stop_check_partition){.state = input_of(p, replicas),
                                                                .broker_id = id,
                                                                .min_isr = p->min_isr},
                                 &item.verdict);
                stop_check_add(&sum, &item);
        }
        a.facts = stop_facts_of_partitions(&sum);
        /* A forced stop ignores those facts, and must still not join the holders unless that is safe. */
        a.forced = sim.slot.n_holders > 0 && !slot_holder_of(&sim.slot, id);
        a.sharing.safe = sim.trusts_racks || stop_check_worth_waiting(&sum) == 0;
        if (slot_take(&sim.slot, &a, peers, list_peers(peers), &sim.now, &holder) == SLOT_GRANTED)
                check_admission(id, joins);
}

static void act(int32_t id)
{
        int32_t kind = below(40);

        if (kind < 3) {
                sim.brokers[id].rank = below(2) == 0 ? RANK_NORMAL : (enum leader_rank)kind;
        } else if (!sim.brokers[id].up) {
                sim.brokers[id].up = true;
                sim.brokers[id].epoch++;
        } else if (drains(id) || kind == 3) {
                sim.brokers[id].up = kind >= 25;
        } else if (kind < 20) {
                request_stop(id);
        } else {
                for (struct partition *p = sim.partitions; p < sim.partitions + PARTITIONS; p++)
                        if (is_behind(p, id) && p->leader >= 0 && below(5) > 0)
                                p->isr[p->n_isr++] = id;
        }
}

static void set_up(unsigned seed)
{
        static const char *const racks[] = {"a", "b", "c"};

        sim.random = seed;
        sim.violation = NULL;
        sim.now = (struct slot_now){.mono_ms = 1, .lease_ms = 600000};
        sim.slot.n_holders = sim.slot.n_waiting = sim.slot.n_ended = 0;
        memset(sim.brokers, 0, sizeof(sim.brokers));
        for (int32_t id = 0; id < BROKERS; id++) {
                sim.brokers[id].up = true;
                sim.brokers[id].rack = racks[below(3)];
        }
        for (struct partition *p = sim.partitions; p < sim.partitions + PARTITIONS; p++) {
                p->n_isr = p->n_replicas = 3 + below(3);
                p->min_isr = p->n_replicas - 1 - below(2);
                p->leader = below(BROKERS);
                for (int32_t i = 0; i < p->n_replicas; i++)
                        p->isr[i] = p->replicas[i] = (p->leader + i) % BROKERS;
        }
}

/* Returns the first seed that breaks an invariant, or 0. */
static unsigned run_schedules(void)
{
        struct slot_peer peers[BROKERS];

        for (unsigned seed = 1; seed <= RUNS; seed++) {
                set_up(seed);
                for (int tick = 0; tick < TICKS; tick++) {
                        act(below(BROKERS));
                        (void)slot_settle(&sim.slot, peers, list_peers(peers), &sim.now);
                        for (int32_t i = 0; i < PARTITIONS; i++)
                                elect(&sim.partitions[i]);
                }
                if (sim.violation)
                        return seed;
        }
        return 0;
}

static void no_schedule_breaks_an_invariant(void **state)
{
        unsigned seed = run_schedules();

        (void)state;
        if (seed > 0)
                fail_msg("seed %u: %s", seed, sim.violation);
        print_message(
                "%d schedules: %d stops, %d joined their rack, %d skipped the queue, %d demoted leaders\n",
                RUNS, sim.admitted, sim.by_rack, sim.by_notice, sim.demoted);
        assert_true(sim.by_rack > RUNS && sim.by_notice > RUNS / 2 && sim.demoted > RUNS / 2);
}

static void trusting_the_racks_breaks_an_invariant(void **state)
{
        (void)state;
        sim.trusts_racks = true;
        assert_int_not_equal(run_schedules(), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_breaks_an_invariant),
                cmocka_unit_test(trusting_the_racks_breaks_an_invariant),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
