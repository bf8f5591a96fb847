/* controller_link.c: what becomes of requests when it goes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "server/controller_link.h"
#include "wire/codec.h"
#include "wire/create_topics.h"

static int last, n_answers;

static void on_answer(int r, const void *response, struct arena *arena, void *userdata)
{
        (void)arena;
        (void)userdata;
        assert_null(response);
        last = r;
        n_answers++;
}

/* As when the broker stops: other threads ask while the control loop is busy with ending them. */
static void it_may_go_before_its_loop_has_heard_of_a_request(void **state)
{
        struct create_topics_request req;
        struct controller_link *k;
        struct loop *l;

        (void)state;
        assert_int_equal(loop_new("control", &l), 0);
        assert_int_equal(controller_link_new(l, NULL, &k), 0);
        wire_init(&create_topics_request_wire, &req);
        assert_int_equal(
                controller_link_request(k, wire_api_find(KEY_CREATE_TOPICS), 7, &req, 1000, on_answer, NULL),
                0);
        controller_link_on_change(k);
        assert_null(controller_link_free(k));
        assert_int_equal(n_answers, 1);
        assert_int_equal(last, -ECANCELED);

        (void)loop_free(l); /* runs what was posted */
        assert_int_equal(n_answers, 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(it_may_go_before_its_loop_has_heard_of_a_request),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
