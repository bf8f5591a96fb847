/* The one rule for whether a stop was protected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "stop/outcome_core.h"

#define AS_RULED N_STOP_GAPS

static enum stop_gap gap_of(struct stop_evidence e)
{
        return stop_outcome_of(&e).gap;
}

static void every_ending_has_a_gap_for_every_ruling(void **state)
{
        static const struct {
                enum stop_gap unruled, safe, no_slot, records, other;
        } rows[N_STOP_ENDINGS] = {
                [ENDING_PENDING] = {GAP_NONE, GAP_NONE, AS_RULED, AS_RULED, AS_RULED},
                [ENDING_COMPLETED] = {GAP_UNCHECKED, GAP_NONE, AS_RULED, AS_RULED, AS_RULED},
                [ENDING_FAILED] = {GAP_NOT_DRAINED, GAP_NOT_DRAINED, AS_RULED, AS_RULED, AS_RULED},
                [ENDING_DIED] = {GAP_UNCHECKED, GAP_NONE, GAP_NONE, AS_RULED, AS_RULED},
                [ENDING_OFFLINE] = {GAP_NONE, GAP_NONE, GAP_NONE, GAP_NONE, GAP_NONE},
                [ENDING_SHUTDOWN] = {GAP_UNCHECKED, GAP_NONE, GAP_NONE, AS_RULED, GAP_NONE},
        };

        (void)state;
        assert_int_equal(gap_of((struct stop_evidence){0}), GAP_UNCHECKED);
        for (enum stop_ending ending = ENDING_PENDING; ending < N_STOP_ENDINGS; ending++) {
                struct stop_evidence e = {.ending = ending};

                assert_int_equal(gap_of(e), rows[ending].unruled);
                for (enum stop_gap gap = GAP_NONE; gap < N_STOP_GAPS; gap++) {
                        enum stop_gap expected = gap == GAP_NONE              ? rows[ending].safe
                                                 : gap == GAP_NO_SLOT         ? rows[ending].no_slot
                                                 : gap == GAP_RECORDS_AT_RISK ? rows[ending].records
                                                                              : rows[ending].other;

                        e.ruling = (struct ruling){.decision = RULING_GO, .gap = gap};
                        assert_int_equal(gap_of(e), expected == AS_RULED ? gap : expected);
                }
        }
}

static void counts_complete_the_gap_of_a_granted_stop(void **state)
{
        static const struct {
                struct stop_evidence e;
                enum stop_gap gap;
                int64_t at_risk;
        } rows[] = {
                {{.ending = ENDING_COMPLETED, .leaders = 3}, GAP_NONE, 0},
                {{.ending = ENDING_COMPLETED, .forced_moves = 1}, GAP_RECORDS_AT_RISK, 0},
                {{.ending = ENDING_COMPLETED, .records_at_risk = 2, .proof.abandoned = 5},
                 GAP_RECORDS_AT_RISK,
                 5},
                {{.ending = ENDING_COMPLETED, .recorded = GAP_UNSAFE, .forced_moves = 1}, GAP_UNSAFE, 0},
                {{.ending = ENDING_SHUTDOWN, .leaders = 3, .records_at_risk = 2}, GAP_RECORDS_AT_RISK, 2},
                {{.ending = ENDING_PENDING, .leaders = 3}, GAP_NONE, 0},
                {{.ending = ENDING_FAILED, .leaders = 3}, GAP_NOT_DRAINED, PROOF_UNKNOWN},
                {{.ending = ENDING_FAILED, .leaders = 3, .keeps_running = true}, GAP_NOT_DRAINED, 0},
                {{.ending = ENDING_FAILED, .proof.abandoned = 5}, GAP_RECORDS_AT_RISK, 5},
                {{.ending = ENDING_FAILED, .obstacle = GAP_NO_SLOT}, GAP_NO_SLOT, 0},
                {{.ending = ENDING_DIED, .leaders = 3}, GAP_RECORDS_AT_RISK, PROOF_UNKNOWN},
                {{.ending = ENDING_OFFLINE, .leaders = 3}, GAP_RECORDS_AT_RISK, PROOF_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct stop_evidence e = rows[i].e;

                e.ruling.decision = RULING_GO;
                assert_int_equal(gap_of(e), rows[i].gap);
                assert_int_equal(stop_outcome_of(&e).records_at_risk, rows[i].at_risk);
        }
}

static int take_digit(int *n, int base)
{
        int digit = *n % base;

        *n /= base;
        return digit;
}

/* False: @n is past the last combination. */
static bool combine(int n, struct stop_evidence *e)
{
        e->ending = (enum stop_ending)take_digit(&n, N_STOP_ENDINGS);
        e->ruling.decision = (enum ruling_decision)take_digit(&n, N_RULING_DECISIONS);
        e->ruling.gap = (enum stop_gap)take_digit(&n, N_STOP_GAPS);
        e->obstacle = (enum stop_gap)take_digit(&n, N_STOP_GAPS);
        e->leaders = take_digit(&n, 3) - 1;
        e->proof.leads = take_digit(&n, 2) || e->leaders > 0;
        e->proof.abandoned = take_digit(&n, 3) - 1;
        e->records_at_risk = take_digit(&n, 3) - 1;
        e->forced_moves = take_digit(&n, 2);
        e->keeps_running = take_digit(&n, 2);
        return n == 0;
}

static void removing_evidence_never_protects_a_stop(void **state)
{
        struct stop_evidence e = {0};

        (void)state;
        for (int n = 0; combine(n, &e); n++) {
                struct stop_evidence less[] = {e, e, e, e, e, e};

                if (e.ending == ENDING_PENDING || gap_of(e) == GAP_NONE)
                        continue;
                less[0].ending = ENDING_UNKNOWN;
                less[1].ruling = (struct ruling){0};
                less[2].obstacle = GAP_NONE;
                less[3].leaders = PROOF_UNKNOWN;
                less[4].proof.abandoned = PROOF_UNKNOWN;
                less[5].records_at_risk = PROOF_UNKNOWN;
                less[5].forced_moves = 0;
                for (size_t i = 0; i < ARRAY_SIZE(less); i++)
                        if (gap_of(less[i]) == GAP_NONE)
                                fail_msg("combination %d is protected without evidence %zu", n, i);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_ending_has_a_gap_for_every_ruling),
                cmocka_unit_test(counts_complete_the_gap_of_a_granted_stop),
                cmocka_unit_test(removing_evidence_never_protects_a_stop),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
