#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "txn/orphan_core.h"
#include "wire/error.h"

#define MAX_TIMEOUT_MS INT64_C(900000)

static bool aborts(struct orphan_evidence *e, int16_t verdict, int64_t now_ms)
{
        return orphan_on_finding(e, orphan_finding_of(verdict), MAX_TIMEOUT_MS, now_ms);
}

static void a_known_transaction_and_a_silent_coordinator_never_cause_an_abort(void **state)
{
        struct orphan_evidence known = {0}, silent = {0};

        (void)state;
        for (int64_t i = 0; i < 3; i++) {
                assert_false(aborts(&known, KAFKA_NONE, i * MAX_TIMEOUT_MS));
                assert_false(aborts(&silent, KAFKA_COORDINATOR_NOT_AVAILABLE, i * MAX_TIMEOUT_MS));
        }
}

static void a_coordinator_must_disown_a_transaction_repeatedly(void **state)
{
        struct orphan_evidence e = {0};

        (void)state;
        assert_false(aborts(&e, KAFKA_TRANSACTION_ABORTABLE, 10000));
        assert_false(aborts(&e, KAFKA_NONE, 12000));
        assert_false(aborts(&e, KAFKA_TRANSACTION_ABORTABLE, 14000));
        assert_false(aborts(&e, KAFKA_INVALID_PRODUCER_ID_MAPPING, 16000));
        assert_true(aborts(&e, KAFKA_PRODUCER_FENCED, 18000));
}

static void an_unlisted_producer_gets_the_longest_timeout(void **state)
{
        struct orphan_evidence e = {0};

        (void)state;
        assert_false(orphan_on_finding(&e, ORPHAN_UNLISTED, MAX_TIMEOUT_MS, 1));
        assert_false(orphan_on_finding(&e, ORPHAN_UNLISTED, MAX_TIMEOUT_MS, MAX_TIMEOUT_MS));
        assert_true(orphan_on_finding(&e, ORPHAN_UNLISTED, MAX_TIMEOUT_MS, MAX_TIMEOUT_MS + 1));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_known_transaction_and_a_silent_coordinator_never_cause_an_abort),
                cmocka_unit_test(a_coordinator_must_disown_a_transaction_repeatedly),
                cmocka_unit_test(an_unlisted_producer_gets_the_longest_timeout),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
