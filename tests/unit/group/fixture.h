/* A fresh rig for each test. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rig.h"

static inline int set_up(void **state)
{
        static struct rig rig;

        rig_init(&rig);
        *state = &rig;
        return 0;
}

static inline int tear_down(void **state)
{
        rig_done(*state);
        return 0;
}

#define rig_test(name)            cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define assert_error(call, error) assert_int_equal(rig_error(call), error)
#define NOBODY                    wire_str("")
