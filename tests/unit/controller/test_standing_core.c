/* Every use of a replica, under every combination of conditions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/model/standing_core.h"

#define GONE  (IS_OFFLINE | IS_UNASSIGNED)
#define STOPS (IS_DRAINING | IS_RELEASED | IS_STOPPING)

static void expect(enum replica_use use, unsigned tolerated, unsigned excluding)
{
        for (unsigned conditions = 0; conditions < 2 * IS_UNASSIGNED; conditions++)
                if (standing_allows(conditions, use, tolerated) != !(conditions & excluding))
                        fail_msg("use %d, conditions %#x, tolerated %#x", use, conditions, tolerated);
}

static void a_new_partition_takes_any_live_replica_if_it_must(void **state)
{
        (void)state;
        expect(USE_LEADS_NEW, 0, GONE | STOPS | IS_SICK);
        expect(USE_LEADS_NEW, IS_SICK, GONE | STOPS);
        expect(USE_LEADS_NEW, ~0U, GONE);
}

static void a_failover_accepts_more_than_a_planned_change(void **state)
{
        (void)state;
        expect(USE_LEADS, 0, GONE | STOPS | IS_BOUNCED | IS_LEAVING | IS_SICK);
        expect(USE_LEADS, ~0U, GONE | IS_RELEASED | IS_STOPPING);
        expect(USE_TAKES_OVER, 0, GONE | STOPS | IS_BOUNCED | IS_LEAVING | IS_SICK | IS_UNHEARD);
        expect(USE_TAKES_OVER, ~0U, GONE | STOPS | IS_BOUNCED | IS_LEAVING);
}

static void a_shutdown_keeps_replicas_in_the_isr_and_in_metadata(void **state)
{
        (void)state;
        expect(USE_JOINS_ISR, 0, GONE | IS_DRAINING | IS_RELEASED | IS_LEAVING | IS_SICK);
        expect(USE_JOINS_ISR, ~0U, GONE | IS_RELEASED | IS_LEAVING);
        expect(USE_IS_ADVERTISED, 0, IS_OFFLINE | IS_DRAINING | IS_RELEASED);
}

static void a_demoted_broker_gets_replicas_but_regains_no_leaders(void **state)
{
        (void)state;
        expect(USE_GETS_REPLICAS, 0, IS_OFFLINE | IS_DRAINING | IS_RELEASED | IS_SICK);
        expect(USE_REGAINS_LEADERS, ~0U, GONE | STOPS | IS_BOUNCED | IS_LEAVING | IS_DEMOTED);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_new_partition_takes_any_live_replica_if_it_must),
                cmocka_unit_test(a_failover_accepts_more_than_a_planned_change),
                cmocka_unit_test(a_shutdown_keeps_replicas_in_the_isr_and_in_metadata),
                cmocka_unit_test(a_demoted_broker_gets_replicas_but_regains_no_leaders),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
