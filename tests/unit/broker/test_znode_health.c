#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "zk/znode_health.h"

static int decode(const char *text, struct health_report *ret)
{
        return znode_health_decode(text, strlen(text), ret);
}

static void a_report_is_written_as_it_was_read(void **state)
{
        static const char text[] = "{\"version\":1,\"state\":\"isolated\",\"stepped_down\":true,"
                                   "\"cause\":\"no response\",\"unreachable\":[1,3],\"acknowledged\":[3]}";
        cleanup_with(buf_donep) struct buf out = {0};
        struct health_report r;

        (void)state;
        assert_int_equal(decode(text, &r), 0);
        assert_int_equal(r.status.state, HEALTH_ISOLATED);
        assert_int_equal(znode_health_encode(&r, &out), 0);
        assert_string_equal(buf_cstr(&out), text);
}

static void only_a_sick_broker_can_have_stepped_down(void **state)
{
        struct health_report r;

        (void)state;
        assert_int_equal(decode("{\"state\":\"disk_slow\",\"stepped_down\":true,\"later\":1}", &r), 0);
        assert_false(r.status.stepped_down);
}

static void an_unknown_state_or_a_malformed_list_is_rejected(void **state)
{
        struct health_report r;

        (void)state;
        assert_int_equal(decode("{\"state\":\"on_fire\"}", &r), -EBADMSG);
        assert_int_equal(decode("{}", &r), -EBADMSG);
        assert_int_equal(decode("{\"state\":\"healthy\",\"unreachable\":7}", &r), -EBADMSG);
        assert_int_equal(decode("{\"state\":\"healthy\",\"acknowledged\":[-1]}", &r), -EBADMSG);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_report_is_written_as_it_was_read),
                cmocka_unit_test(only_a_sick_broker_can_have_stepped_down),
                cmocka_unit_test(an_unknown_state_or_a_malformed_list_is_rejected),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
