#include <jansson.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/no_memory.h"

#define TEXT "{\"entity_path\":\"topics/a-name-that-outgrows-the-first-buffer\"}"

static int calls, first_failure, last_failure;

void *__real_malloc(size_t bytes);
void *__wrap_malloc(size_t bytes);

void *__wrap_malloc(size_t bytes)
{
        calls++;
        return calls >= first_failure && calls <= last_failure ? NULL : __real_malloc(bytes);
}

static void no_single_failure_changes_a_document(void **state)
{
        json_auto_t *expected = json_loads(TEXT, 0, NULL);
        int allocations = calls;

        (void)state;
        assert_true(allocations > 0);
        for (int i = 1; i <= allocations; i++) {
                json_auto_t *parsed = NULL;

                first_failure = last_failure = calls + i;
                parsed = json_loads(TEXT, 0, NULL);
                assert_true(json_equal(parsed, expected));
        }
}

static void a_lasting_failure_ends_the_process(void **state)
{
        pid_t child = fork();
        int status;

        (void)state;
        if (child == 0) {
                last_failure = INT_MAX;
                json_decref(json_loads(TEXT, 0, NULL));
                _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_single_failure_changes_a_document),
                cmocka_unit_test(a_lasting_failure_ends_the_process),
        };

        no_memory_guard_json();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
