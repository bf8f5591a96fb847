/* Seeded schedules of lost records, full and replaced disks, stops and wrong clocks on one partition. The
 * decisions are those of the product's pure cores: election_core, isr_core, repair_core and clock_check_core.
 * The invariants are D1 to D3 of tests/model/damage.pml, and each guard that is removed must break one.
 *
 * STEPDOWN_SIM_RUNS sets the number of schedules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "controller/model/election_core.h"
#include "controller/model/isr_core.h"
#include "replica/repair_core.h"
#include "server/clock_check_core.h"
#include "wire/error.h"

#define BROKERS       3
#define RECORDS       12
#define STEPS         300
#define STEP_MS       INT64_C(5000)         /* a schedule is shorter than CLOCK_HOLD_MS */
#define RECORD_MS     (STEPS * STEP_MS / 4) /* between two records' expiry */
#define JUMP_MS       (INT64_C(8) * 86400000)
#define BELOW(offset) ((1U << (offset)) - 1)

enum guard {
        ALL_GUARDS,
        KNOWN_START,
        READ_CHECK,
        GIVE_WAY,
        SURVEY,
        DAMAGED_PEER,
        SECOND_CLOCK,
        HOLD,
        N_GUARDS
};

struct replica {
        bool up, unwritable;
        bool damaged, reported; /* as it knows; as the controller knows */
        unsigned has, hit;      /* sets of offsets: readable; lost by its own storage */
        int start, end;
        int64_t clock_ahead_ms; /* of its host; broker 0 shares it with ZooKeeper */
        struct reference_clock clock;
};

struct world {
        enum guard without;
        unsigned random;
        int64_t now_ms;
        struct replica replicas[BROKERS];
        int32_t leader, leader_epoch, isr[BROKERS];
        int n_isr;
        bool healing; /* the faults have ended */
        const char *violation;
        uint64_t repaired, handovers;
};

static int pick(struct world *w, int n)
{
        return rand_r(&w->random) % n;
}

static int expired_by(int64_t time_ms)
{
        return (int)MIN(time_ms / RECORD_MS, (int64_t)RECORDS);
}

static unsigned live_records(const struct world *w)
{
        return BELOW(RECORDS) & ~BELOW(expired_by(w->now_ms));
}

static unsigned missing(const struct replica *r)
{
        return BELOW(r->end) & ~BELOW(r->start) & ~r->has;
}

static bool is_complete(const struct world *w, int id)
{
        return ids_contain(w->isr, w->n_isr, id) && !(live_records(w) & ~w->replicas[id].has);
}

static void advance(struct replica *r, int start)
{
        r->start = MAX(r->start, start);
        r->end = MAX(r->end, r->start);
        r->has &= ~BELOW(r->start);
}

/* --- faults --- */

/* No record loses its last copy, but all replicas may be damaged at different offsets. */
static void lose_range(struct world *w, int id)
{
        struct replica *r = &w->replicas[id];
        int from = pick(w, 2) ? r->start : pick(w, RECORDS), to = MIN(from + 1 + pick(w, 4), RECORDS);
        unsigned elsewhere = w->replicas[(id + 1) % BROKERS].has | w->replicas[(id + 2) % BROKERS].has;
        unsigned lost = BELOW(to) & ~BELOW(from) & r->has;

        if (lost & ~elsewhere)
                return;
        r->has &= ~lost;
        r->hit |= lost;
        if (w->without == KNOWN_START && from == r->start)
                advance(r, to);
}

static void cause_fault(struct world *w, int id)
{
        struct replica *r = &w->replicas[id];
        bool has_spare = is_complete(w, (id + 1) % BROKERS) || is_complete(w, (id + 2) % BROKERS);
        int kind = pick(w, 8);

        if (kind < 3) {
                lose_range(w, id);
        } else if (kind == 3 && has_spare && !ids_contain(w->isr, w->n_isr, id)) { /* a new disk */
                r->has = r->hit = 0;
                r->start = r->end = 0;
        } else if (kind == 4 && id != w->leader) {
                r->up = false;
        } else if (kind == 5 && has_spare) {
                r->unwritable = true;
        } else if (kind == 6) {
                bool was_ahead = r->clock_ahead_ms > 0;

                for (int i = 0; i < BROKERS; i++) /* one host at a time */
                        w->replicas[i].clock_ahead_ms = 0;
                r->clock_ahead_ms = was_ahead ? 0 : JUMP_MS;
        }
}

/* --- a broker --- */

static void retain(struct world *w, struct replica *r)
{
        int64_t own_ms = w->now_ms + r->clock_ahead_ms;

        if (w->without == HOLD)
                r->clock.known = false;
        reference_clock_on_reading(&r->clock, w->now_ms + w->replicas[0].clock_ahead_ms, w->now_ms);
        advance(r, expired_by(w->without == SECOND_CLOCK ? own_ms
                                                         : MIN(own_ms, r->clock.origin_ms + w->now_ms)));
}

static void follow(const struct world *w, struct replica *r)
{
        const struct replica *leader = &w->replicas[w->leader];

        advance(r, leader->start);
        for (; r->end < RECORDS && (leader->has & 1U << r->end || w->without == READ_CHECK); r->end++)
                r->has |= leader->has & 1U << r->end;
}

static int16_t read_error(const struct world *w, const struct replica *peer, int offset)
{
        if (!peer->up)
                return w->without == SURVEY ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NETWORK_EXCEPTION;
        if (offset < peer->start || offset >= peer->end || w->without == DAMAGED_PEER)
                return KAFKA_OFFSET_OUT_OF_RANGE;
        return KAFKA_CORRUPT_MESSAGE;
}

static void repair(struct world *w, int id)
{
        struct replica *r = &w->replicas[id];
        int from = __builtin_ctz(missing(r)), to = from + __builtin_ctz(~(missing(r) >> from));
        struct repair_case c = {
                .from = from, .to = to, .log_start = r->start, .is_lost_start = from == r->start};
        struct repair_survey survey = {0};
        enum repair_verdict verdict;
        int64_t start = 0;

        for (int i = 1; i < BROKERS; i++) {
                const struct replica *peer = &w->replicas[(id + i) % BROKERS];

                if (peer->up && peer->has & 1U << from && !w->healing && pick(w, 3) == 0) {
                        repair_survey_add(&survey, from, KAFKA_NONE, peer->start); /* it is short of memory */
                        continue;
                }
                if (peer->up && peer->has & 1U << from) {
                        r->has |= 1U << from;
                        r->hit &= ~(1U << from);
                        w->repaired++;
                        return;
                }
                repair_survey_add(&survey, from, read_error(w, peer, from), peer->start);
        }
        verdict = repair_decide(&c, &survey, &start);
        if (verdict == REPAIR_DELETED || verdict == REPAIR_START_LATER)
                advance(r, (int)start);
}

/* --- the controller --- */

static bool is_sick(const struct world *w, int id)
{
        return w->without != GIVE_WAY && w->replicas[id].reported;
}

static void elect(struct world *w)
{
        struct election_replica replicas[BROKERS];
        const struct election_input in = {.has_state = true,
                                          .prefer = pick(w, 2),
                                          .leader = w->leader,
                                          .leader_epoch = w->leader_epoch,
                                          .min_isr = 2,
                                          .isr = w->isr,
                                          .n_isr = w->n_isr,
                                          .replicas = replicas,
                                          .n_replicas = BROKERS};
        struct election_result result;

        for (int i = 0; i < BROKERS; i++)
                replicas[i] = (struct election_replica){
                        .id = i, .assigned = true, .alive = w->replicas[i].up, .sick = is_sick(w, i)};
        election_decide(&in, &result);
        w->handovers += result.kind == ELECTION_SICK;
        w->leader = result.leader;
        w->leader_epoch = result.leader_epoch;
        w->n_isr = result.n_isr;
        memcpy(w->isr, result.isr, sizeof(w->isr));
}

static void join(struct world *w, int id)
{
        struct isr_member members[BROKERS];
        const struct isr_current current = {.leader = w->leader,
                                            .isr = w->isr,
                                            .n_isr = w->n_isr,
                                            .members = members,
                                            .n_members = BROKERS};
        const struct isr_proposal proposal = {.broker_id = w->leader, .isr = w->isr, .n_isr = w->n_isr + 1};
        bool unchanged;

        if (w->replicas[id].end < RECORDS || ids_contain(w->isr, w->n_isr, id))
                return;
        for (int i = 0; i < BROKERS; i++)
                members[i] = (struct isr_member){.id = i,
                                                 .conditions = (w->replicas[i].up ? 0U : IS_OFFLINE) |
                                                               (is_sick(w, i) ? IS_SICK : 0U)};
        w->isr[w->n_isr] = id;
        w->n_isr += isr_proposal_check(&current, &proposal, &unchanged) == KAFKA_NONE;
}

/* --- schedules --- */

enum action { RETAIN, FOLLOW, VERIFY, REPORT, REPAIR, ELECT, JOIN, N_ACTIONS };

static void act(struct world *w, int id, enum action action)
{
        struct replica *r = &w->replicas[id];

        if (!r->up)
                r->up = pick(w, 8) == 0;
        else if (action == RETAIN)
                retain(w, r);
        else if (action == FOLLOW)
                follow(w, r);
        else if (action == VERIFY)
                r->damaged = missing(r);
        else if (action == REPORT)
                r->reported = r->damaged;
        else if (action == REPAIR && r->damaged && missing(r) && !r->unwritable)
                repair(w, id);
        else if (action == ELECT)
                elect(w);
        else if (action == JOIN)
                join(w, id);
}

static void check_safety(struct world *w)
{
        unsigned anywhere = 0;

        for (int i = 0; i < BROKERS; i++) {
                const struct replica *r = &w->replicas[i];

                anywhere |= r->has;
                if (ids_contain(w->isr, w->n_isr, i) && live_records(w) & ~r->has & ~r->hit)
                        w->violation = "D2: an in-sync replica lacks a record that its storage did not lose";
        }
        if (live_records(w) & ~anywhere)
                w->violation = "D1: a record is on no replica";
}

/* The faults end, but one disk stays full if its broker can be replaced. */
static void check_healing(struct world *w)
{
        w->healing = true;
        for (int i = 0; i < BROKERS; i++) {
                w->replicas[i].up = true;
                w->replicas[i].unwritable &= i == 0 && (is_complete(w, 1) || is_complete(w, 2));
        }
        for (int step = 0; step < 3 * RECORDS * BROKERS * N_ACTIONS; step++)
                act(w, step / N_ACTIONS % BROKERS, step % N_ACTIONS);
        check_safety(w);
        for (int i = 0; i < BROKERS && !w->violation; i++)
                if (!is_complete(w, i) && (i == w->leader || !w->replicas[i].unwritable))
                        w->violation = "D3: the partition does not heal";
}

static const char *run(struct world *w, unsigned seed)
{
        *w = (struct world){.without = w->without,
                            .random = seed,
                            .isr = {0, 1, 2},
                            .n_isr = BROKERS,
                            .repaired = w->repaired,
                            .handovers = w->handovers};
        for (int i = 0; i < BROKERS; i++) {
                w->replicas[i] = (struct replica){.up = true, .has = BELOW(RECORDS), .end = RECORDS};
                reference_clock_on_reading(&w->replicas[i].clock, 0, 0);
        }
        for (int step = 0; step < STEPS && !w->violation; step++, w->now_ms += STEP_MS) {
                int id = pick(w, BROKERS);

                if (pick(w, 6) == 0)
                        cause_fault(w, id);
                else
                        act(w, id, pick(w, N_ACTIONS));
                check_safety(w);
        }
        if (!w->violation)
                check_healing(w);
        return w->violation;
}

static void no_schedule_loses_a_record_or_spreads_damage(void **state)
{
        const char *value = getenv("STEPDOWN_SIM_RUNS");
        unsigned runs = value ? (unsigned)strtoul(value, NULL, 10) : 50000;
        struct world w = {0};

        (void)state;
        for (unsigned seed = 1; seed <= runs; seed++)
                if (run(&w, seed))
                        fail_msg("seed %u: %s", seed, w.violation);
        print_message("%u schedules: %llu records repaired, %llu damaged leaders replaced\n", runs,
                      (unsigned long long)w.repaired, (unsigned long long)w.handovers);
        assert_true(w.repaired > runs && w.handovers > runs / 4);
}

static void without_any_one_guard_a_schedule_does(void **state)
{
        (void)state;
        for (enum guard guard = ALL_GUARDS + 1; guard < N_GUARDS; guard++) {
                struct world w = {.without = guard};
                unsigned seed = 1;

                while (seed < 100000 && !run(&w, seed))
                        seed++;
                print_message("without guard %d: seed %u: %s\n", guard, seed,
                              w.violation ? w.violation : "nothing");
                assert_non_null(w.violation);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_schedule_loses_a_record_or_spreads_damage),
                cmocka_unit_test(without_any_one_guard_a_schedule_does),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
