/* The evidence that a stop takes from the process of its broker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "drain/drain_status.h"

static void see(struct stop_proof *p, int64_t process_ms, int64_t epoch, int64_t count, bool leads)
{
        json_auto_t *saved = json_pack("{s:o}", "proof", proof_to_json(p));

        *p = proof_from_json(saved); /* any process may continue the stop */
        proof_note(p,
                   &(struct proof_event){.source = PROOF_SIGHTING, .seen = {process_ms, epoch, count, leads}},
                   PROOF_UNKNOWN);
}

static void a_stop_answers_for_what_is_abandoned_after_it_begins(void **state)
{
        struct stop_proof p = {0}, later = {0};

        (void)state;
        see(&p, 1, 10, 7, true);
        see(&p, 1, 11, 7, true);
        assert_int_equal(proof_records_at_risk(&p, 0), 0);
        assert_int_equal(proof_records_at_risk(&p, PROOF_UNKNOWN), PROOF_UNKNOWN);
        see(&later, 1, 12, 12, false);
        proof_merge(&later, &p);
        see(&later, 1, 12, 12, false);
        assert_int_equal(proof_records_at_risk(&later, 0), 5);
}

static void a_missed_beginning_excuses_nothing(void **state)
{
        struct stop_proof p = {0};

        (void)state;
        proof_note(&p, &(struct proof_event){.source = PROOF_HANG}, PROOF_UNKNOWN);
        assert_true(proof_has_led(&p, PROOF_UNKNOWN));
        see(&p, 1, 11, 7, false);
        assert_int_equal(proof_records_at_risk(&p, 0), 7);
}

static void lost_evidence_is_unknown(void **state)
{
        struct stop_proof older = {0}, replaced = {0};

        (void)state;
        see(&older, 1, 10, PROOF_UNKNOWN, true);
        see(&older, 1, -1, PROOF_UNKNOWN, false);
        see(&older, 1, 11, PROOF_UNKNOWN, false);
        assert_int_equal(proof_records_at_risk(&older, 0), PROOF_UNKNOWN);
        see(&replaced, 1, 10, 0, true);
        see(&replaced, 2, 11, 0, false);
        assert_int_equal(proof_records_at_risk(&replaced, 0), PROOF_UNKNOWN);
}

static void a_broker_that_vanishes_with_leaders_is_unprotected(void **state)
{
        static const enum drain_phase ends[] = {DRAIN_BROKER_GONE, DRAIN_STALE, DRAIN_UNKNOWN_BROKER};
        static struct stop_status s;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
                s = (struct stop_status){.state = ends[i], .before_stop = true, .remaining = DRAIN_UNKNOWN};
                drain_status_count_risk(&s);
                assert_int_equal(drain_status_outcome(&s).gap, GAP_NONE);
                see(&s.proof, 1, 10, 0, true);
                drain_status_count_risk(&s);
                assert_int_equal(drain_status_outcome(&s).gap, GAP_RECORDS_AT_RISK);
        }
}

static void a_fencing_outlasts_the_brokers_return_if_it_had_leaders(void **state)
{
        static const struct {
                int64_t leaders, at_risk;
                bool claims_to_lead;
        } cases[] = {{3, PROOF_UNKNOWN, false},
                     {PROOF_UNKNOWN, PROOF_UNKNOWN, true},
                     {PROOF_UNKNOWN, 0, false},
                     {0, 0, true}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct stop_proof p = {0};

                see(&p, 0, 0, PROOF_UNKNOWN, cases[i].claims_to_lead);
                proof_note(&p, &(struct proof_event){.is_fenced = true}, cases[i].leaders);
                see(&p, 0, 0, PROOF_UNKNOWN, false);
                proof_note(&p, &(struct proof_event){.source = PROOF_FOLLOWERS}, 0);
                assert_int_equal(proof_records_at_risk(&p, 0), cases[i].at_risk);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_stop_answers_for_what_is_abandoned_after_it_begins),
                cmocka_unit_test(a_missed_beginning_excuses_nothing),
                cmocka_unit_test(lost_evidence_is_unknown),
                cmocka_unit_test(a_broker_that_vanishes_with_leaders_is_unprotected),
                cmocka_unit_test(a_fencing_outlasts_the_brokers_return_if_it_had_leaders),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
