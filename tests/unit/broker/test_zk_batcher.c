/* Batches of reads, against a fake zk_get_proven() that only records them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "zk/zk_batcher.h"

#define N_READS (2 * ZK_READ_BATCH + 1)

static struct {
        zk_fn fn;
        void *userdata;
} sent[N_READS];
static int n_sent, n_answered, n_completed, send_error, results[N_READS];

int __wrap_zk_get_proven(struct zk *z, struct loop *l, const char *path, zk_fn fn, void *userdata);

int __wrap_zk_get_proven(struct zk *z, struct loop *l, const char *path, zk_fn fn, void *userdata)
{
        (void)z;
        (void)l;
        assert_string_equal(path, "/a");
        if (send_error < 0)
                return send_error;
        sent[n_sent].fn = fn;
        sent[n_sent++].userdata = userdata;
        return 0;
}

static void on_result(const struct zk_result *res, void *userdata)
{
        assert_ptr_equal(userdata, &results[n_completed]);
        results[n_completed++] = res->r;
}

static void submit_all(struct zk_batcher *b)
{
        n_sent = n_answered = n_completed = send_error = 0;
        zk_batcher_init(b, NULL, NULL);
        for (int i = 0; i < N_READS; i++)
                assert_int_equal(zk_batcher_get_proven(b, "/a", on_result, &results[i]), 0);
}

static void answer(int n, int r)
{
        for (int i = 0; i < n; i++, n_answered++)
                sent[n_answered].fn(&(struct zk_result){.r = r}, sent[n_answered].userdata);
}

static void a_batch_is_sent_when_the_previous_one_is_complete(void **state)
{
        struct zk_batcher b;

        (void)state;
        submit_all(&b);
        answer(ZK_READ_BATCH - 1, 0);
        assert_int_equal(n_sent, ZK_READ_BATCH);
        answer(1, -ENOENT);
        assert_int_equal(n_sent, 2 * ZK_READ_BATCH);
        answer(ZK_READ_BATCH + 1, 0);
        assert_int_equal(n_completed, N_READS);
        assert_int_equal(results[N_READS - 1], 0);
}

static void the_end_of_the_session_fails_the_waiting_reads(void **state)
{
        struct zk_batcher b;

        (void)state;
        submit_all(&b);
        answer(ZK_READ_BATCH, -ECANCELED);
        assert_int_equal(n_sent, ZK_READ_BATCH);
        assert_int_equal(n_completed, N_READS);
        assert_int_equal(results[N_READS - 1], -ECANCELED);
}

static void a_waiting_read_that_cannot_be_sent_gets_the_error(void **state)
{
        struct zk_batcher b;

        (void)state;
        submit_all(&b);
        send_error = -ENOMEM;
        answer(ZK_READ_BATCH, 0);
        assert_int_equal(n_completed, N_READS);
        assert_int_equal(results[ZK_READ_BATCH], -ENOMEM);
}

int main(void)
{
        static const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_batch_is_sent_when_the_previous_one_is_complete),
                cmocka_unit_test(the_end_of_the_session_fails_the_waiting_reads),
                cmocka_unit_test(a_waiting_read_that_cannot_be_sent_gets_the_error),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
