/* Replicas outside the ISR: proposals for which there is no memory, and followers that cannot join. */
#include <string.h>

#include "replica_testing.h"
#include "wire/update_metadata.h"

#define ATTEMPTS 8 /* more than there are allocations for one proposal */

static _Atomic int fail_at; /* this allocation of the replication thread from now on; 0: none */

void *__real_malloc(size_t size);
void *__real_calloc(size_t n, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t n, size_t size);

static bool fails(void)
{
        char name[16];

        return atomic_load(&fail_at) > 0 && pthread_getname_np(pthread_self(), name, sizeof(name)) == 0 &&
               strcmp(name, "replication") == 0 && atomic_fetch_sub(&fail_at, 1) == 1;
}

void *__wrap_malloc(size_t size)
{
        return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t n, size_t size)
{
        return fails() ? NULL : __real_calloc(n, size);
}

/* L7: nobody else would ask for it again. */
static void a_proposal_for_which_there_was_no_memory_is_made_later(void **state)
{
        struct node *n = *state;

        for (int32_t i = 1; i <= ATTEMPTS; i++) {
                assert_int_equal(
                        lai(n, &(struct lai){.leader = 1, .epoch = i, .isr = (int32_t[]){1, 2}, .n_isr = 2}),
                        KAFKA_NONE);
                atomic_store(&fail_at, i);
                follow(n, 3, 0, i);
                assert_true(proposal_arrived(n));
                atomic_store(&fail_at, 0);
                answer_proposal(n, KAFKA_NONE, 1);
        }
}

static void a_draining_follower_outside_the_isr_delays_no_write(void **state)
{
        struct node *n = *state;
        struct update_metadata_request_live_broker brokers[] = {{.id = 1}, {.id = 3, .draining = true}};
        struct update_metadata_request req = {.live_brokers = {.items = brokers, .n = 2}};

        assert_int_equal(metadata_cache_apply(n->metadata, &req, 8), 0);
        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 1, .isr = (int32_t[]){1, 2}, .n_isr = 2}),
                         KAFKA_NONE);
        for (int64_t offset = 0; offset < 3; offset++) {
                static struct outcome o; /* after a failure, the teardown completes it */

                outcome_init(&o);
                produce(n, -1, 60000, &o);
                follow(n, 2, offset + 1, 1);
                assert_true(outcome_arrived(&o));
                assert_int_equal(produced(&o)->error_code, KAFKA_NONE);
                outcome_done(&o);
                follow(n, 3, offset, 1); /* it keeps up, always one record behind */
        }
}

static void a_small_isr_acknowledges_acks_1_once_the_controller_knows(void **state)
{
        struct node *n = *state;
        struct outcome o;

        assert_int_equal(lai(n, &(struct lai){.leader = 1, .epoch = 5, .isr = (int32_t[]){1}, .n_isr = 1}),
                         KAFKA_NONE);
        outcome_init(&o);
        produce(n, 1, 60000, &o);
        assert_true(proposal_arrived(n));
        assert_false(outcome_arrived(&o));
        answer_proposal(n, KAFKA_NONE, 1);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, KAFKA_NONE);
        outcome_done(&o);
        assert_int_equal(produce_now(n, 1), KAFKA_NONE);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(a_proposal_for_which_there_was_no_memory_is_made_later,
                                                node_setup, node_teardown),
                cmocka_unit_test_setup_teardown(a_draining_follower_outside_the_isr_delays_no_write,
                                                node_setup, node_teardown),
                cmocka_unit_test_setup_teardown(a_small_isr_acknowledges_acks_1_once_the_controller_knows,
                                                node_setup, node_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
