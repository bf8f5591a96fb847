/* What counts as proof, for the next start of a broker, that the previous process is dead. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "crash/session_file.h"

#define FILE_NAME ".session"

static const struct ticket ticket = {
        .session = -2, .password = {1, 255}, .timeout_ms = 6000, .servers = "::1:2181"};
static char dir[PATH_MAX], text[TICKET_TEXT_MAX + 1];
static struct ticket found;
static int writer;

static int start_writer(void **state)
{
        (void)state;
        (void)snprintf(dir, sizeof(dir), "%s/stepdown-session-XXXXXX", getenv("TMPDIR") ?: "/tmp");
        assert_non_null(mkdtemp(dir));
        assert_int_equal(chdir(dir), 0);
        writer = session_file_create(dir);
        assert_int_equal(session_file_write(writer, &ticket), 0);
        return fs_pread_full(writer, text, TICKET_TEXT_MAX, 0);
}

static void end_writer(void)
{
        closep(&writer);
        writer = -1;
}

static int clean_up(void **state)
{
        (void)state;
        end_writer();
        session_file_remove(dir);
        return rmdir(dir);
}

static void the_ticket_is_released_only_with_the_lock(void **state)
{
        (void)state;
        for (int i = 0; i < 2; i++) /* reading the file must not unlock it */
                assert_int_equal(session_file_of_dead(dir, &found), -EBUSY);
        end_writer();
        assert_int_equal(session_file_of_dead(dir, &found), 0);
        assert_int_equal(found.session, ticket.session);
        assert_memory_equal(found.password, ticket.password, sizeof(found.password));
        assert_string_equal(found.servers, ticket.servers);
}

static void a_deleted_or_replaced_file_proves_nothing(void **state)
{
        (void)state;
        session_file_remove(dir);
        assert_int_equal(session_file_of_dead(dir, &found), -ENOENT);
        assert_int_equal(fs_write_private(FILE_NAME, text, TICKET_TEXT_MAX), 0);
        assert_int_equal(session_file_of_dead(dir, &found), -EXDEV);
}

static void a_file_of_another_kernel_proves_nothing(void **state)
{
        const char *origin = strstr(text, "\"origin\":\"");

        (void)state;
        assert_non_null(origin);
        assert_int_equal(fs_pwrite_full(writer, "x", 1, origin - text + 10), 0);
        end_writer();
        assert_int_equal(session_file_of_dead(dir, &found), -EXDEV);
}

static void only_its_owner_can_read_the_file(void **state)
{
        struct stat st;

        (void)state;
        end_writer();
        assert_int_equal(chmod(FILE_NAME, 0666), 0);
        writer = session_file_create(dir);
        assert_int_equal(stat(FILE_NAME, &st), 0);
        assert_int_equal(st.st_mode & 0077, 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(the_ticket_is_released_only_with_the_lock, start_writer,
                                                clean_up),
                cmocka_unit_test_setup_teardown(a_deleted_or_replaced_file_proves_nothing, start_writer,
                                                clean_up),
                cmocka_unit_test_setup_teardown(a_file_of_another_kernel_proves_nothing, start_writer,
                                                clean_up),
                cmocka_unit_test_setup_teardown(only_its_owner_can_read_the_file, start_writer, clean_up),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
