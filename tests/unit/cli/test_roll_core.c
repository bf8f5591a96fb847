/* Decisions of a rolling restart, against a small model of a cluster that does what it is told (L9). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/roll/roll_core.h"

#define N    3
#define STEP 1000

/* A broker that restarts is away for two looks and out of sync for two more. */
struct model_broker {
        bool up, drained, stepped_down; /* the last until it restarts */
        int64_t epoch, life;
        int32_t behind;
        struct return_progress back;
};

struct rig {
        struct roll r;
        struct roll_look look;
        struct model_broker b[N + 1]; /* by id */
        int64_t now, lives;
        int32_t controller, offline;
        bool silent;                          /* no controller answers */
        enum roll_result result[N_ROLL_JOBS]; /* of each order */
        char log[4000];                       /* "check 2, drain 2, restart 2, …" */
        int most_down;
        enum roll_trouble probe; /* what a probe finds */
};

static const struct roll_params params = {.max_away = 1,
                                          .any_restart = true,
                                          .return_ms = 60000,
                                          .heal_ms = 30000,
                                          .offline_ms = 10000,
                                          .retry_ms = 1000,
                                          .max_attempts = 3};

static const char *const job_names[N_ROLL_JOBS] = {"none",    "check", "drain",  "undo",
                                                   "restart", "stop",  "change", "start"};

static void look(struct rig *g)
{
        int32_t down = 0, behind = 0;

        g->look = (struct roll_look){.answered = !g->silent, .offline = g->offline};
        for (int32_t id = 1; id <= N; id++) {
                const struct model_broker *b = &g->b[id];

                down += !b->up;
                behind += !b->up || b->behind > 0 || b->drained || b->stepped_down;
                if (b->up)
                        g->look.brokers[g->look.n++] =
                                (struct roll_sight){.id = id,
                                                    .registered = true,
                                                    .controller = id == g->controller,
                                                    .draining = b->drained,
                                                    .stepped_down = b->stepped_down,
                                                    .caught_up = b->behind == 0,
                                                    .behind = b->behind,
                                                    .back = b->back,
                                                    .has_reregistered = b->life != b->epoch * 7,
                                                    .epoch = b->epoch,
                                                    .life = b->life};
        }
        g->look.under_replicated = behind * 10;
        g->most_down = MAX(g->most_down, down);
}

static void start(struct rig *g, int32_t id)
{
        if (!g->b[id].up)
                g->b[id] = (struct model_broker){
                        .up = true, .epoch = ++g->lives, .life = g->lives * 7, .behind = 4};
}

static void stop(struct rig *g, int32_t id)
{
        g->b[id].up = false;
        if (g->controller == id)
                g->controller = id % N + 1;
}

static void obey(struct rig *g, const struct roll_order *o)
{
        size_t len = strlen(g->log);

        (void)snprintf(g->log + len, sizeof(g->log) - len, "%s%s %d", len > 0 ? ", " : "", job_names[o->job],
                       o->id);
        if (g->result[o->job] != ROLL_OK)
                return;
        if (o->job == ROLL_JOB_DRAIN || o->job == ROLL_JOB_UNDO)
                g->b[o->id].drained = o->job == ROLL_JOB_DRAIN;
        if (o->job == ROLL_JOB_STOP || o->job == ROLL_JOB_RESTART)
                stop(g, o->id);
        if (o->job == ROLL_JOB_START || o->job == ROLL_JOB_RESTART)
                start(g, o->id);
}

/* One look and all that follows from it. */
static void tick(struct rig *g)
{
        struct roll_order o;

        g->now += STEP;
        for (int32_t id = 1; id <= N; id++)
                g->b[id].behind = MAX(g->b[id].behind - 1, 0);
        look(g);
        if (roll_awaits_probe(&g->r))
                roll_on_probe(&g->r, g->probe, 2, g->now);
        while (roll_next(&g->r, &g->look, g->now, &o)) {
                obey(g, &o);
                roll_on_result(&g->r, o.id, o.job, g->result[o.job], g->now);
                look(g);
        }
}

static void run_until_over(struct rig *g)
{
        for (int i = 0; i < 1000 && !roll_is_over(&g->r); i++)
                tick(g);
        assert_true(roll_is_over(&g->r));
}

static void run_until(struct rig *g, int32_t id, enum roll_phase phase)
{
        for (int i = 0; i < 1000 && roll_find(&g->r, id)->phase != phase; i++)
                tick(g);
        assert_int_equal(roll_find(&g->r, id)->phase, phase);
}

static void set_up(struct rig *g, const struct roll_params *p)
{
        static const int32_t ids[] = {1, 2, 3};

        memset(g, 0, sizeof(*g));
        g->controller = 1;
        for (int32_t id = 1; id <= N; id++) {
                start(g, id);
                g->b[id].behind = 0;
        }
        look(g);
        assert_int_equal(roll_begin(&g->r, p, ids, N, &g->look, 0), 0);
}

/* Each broker is stopped, a command runs, and it is started: another restart does not do. */
static struct roll_params with_a_command(void)
{
        struct roll_params p = params;

        p.split = true;
        p.any_restart = false;
        return p;
}

static void expect_end(const struct rig *g, enum roll_state state, enum roll_trouble why, int32_t who)
{
        assert_int_equal(g->r.state, state);
        assert_int_equal(g->r.trouble, why);
        assert_int_equal(g->r.who, who);
}

static void one_after_the_other_and_the_controller_last(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_string_equal(g.log, "check 2, drain 2, restart 2, check 3, drain 3, restart 3, "
                                   "check 1, drain 1, restart 1");
}

static void set_up_with_a_probe(struct rig *g, int32_t max_away)
{
        struct roll_params p = params;

        p.probe_ms = 20000;
        p.max_away = max_away;
        set_up(g, &p);
}

static void no_broker_stops_before_the_probe_has_a_baseline(void **state)
{
        struct rig g;

        (void)state;
        set_up_with_a_probe(&g, 1);
        g.probe = ROLL_PROBE_FAILED;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_PROBE_FAILED, 2);
        assert_string_equal(g.log, "");
        assert_int_equal(g.now, 20000);
}

static void a_slow_broker_halts_the_roll_also_when_it_is_resumed(void **state)
{
        struct rig g;

        (void)state;
        set_up_with_a_probe(&g, 1);
        run_until(&g, 2, ROLL_RETURNING);
        g.probe = ROLL_SLOW;
        for (int run = 0; run < 2; run++) {
                run_until_over(&g);
                expect_end(&g, ROLL_STOPPED, ROLL_SLOW, 2);
                assert_string_equal(g.log, "check 2, drain 2, restart 2");
                roll_resume(&g.r, g.now);
        }
        g.probe = ROLL_NO_TROUBLE;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void the_last_restart_and_concurrent_ones_are_probed_too(void **state)
{
        struct rig g;

        (void)state;
        set_up_with_a_probe(&g, 1);
        run_until(&g, 1, ROLL_RETURNING);
        g.probe = ROLL_LAGGING;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_LAGGING, 2);

        set_up_with_a_probe(&g, 2);
        run_until(&g, 3, ROLL_RETURNING);
        g.probe = ROLL_SLOW;
        run_until_over(&g);
        assert_int_equal(roll_find(&g.r, 3)->phase, ROLL_DONE);
        assert_int_equal(roll_find(&g.r, 1)->phase, ROLL_WAITING);
}

static void with_a_command_between_each_is_stopped_changed_and_started(void **state)
{
        struct roll_params p = with_a_command();
        struct rig g;

        (void)state;
        set_up(&g, &p);
        run_until(&g, 2, ROLL_DONE);
        assert_string_equal(g.log, "check 2, drain 2, stop 2, change 2, start 2");
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_int_equal(g.most_down, 1);
}

static void a_broker_of_the_roll_that_is_down_already_comes_first_and_is_not_drained(void **state)
{
        static const int32_t ids[] = {1, 2, 3};
        struct rig g;

        (void)state;
        set_up(&g, &params);
        stop(&g, 3);
        g.offline = 2; /* partitions whose only replica it has */
        look(&g);
        assert_int_equal(roll_begin(&g.r, &params, ids, N, &g.look, 0), 0);
        tick(&g);
        assert_string_equal(g.log, "restart 3");
        g.offline = 0;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void set_up_without_third(struct rig *g, struct roll_params p)
{
        set_up(g, &p);
        stop(g, 3);
        look(g);
        assert_int_equal(roll_begin(&g->r, &p, (const int32_t[]){1, 2, 3}, N, &g->look, 0), 0);
}

static void an_unregistered_broker_is_stopped_before_its_host_is_changed(void **state)
{
        struct rig g;

        (void)state;
        set_up_without_third(&g, with_a_command());
        tick(&g);
        assert_string_equal(g.log, "stop 3, change 3, start 3");

        set_up_without_third(&g, with_a_command());
        g.result[ROLL_JOB_STOP] = ROLL_FAILED;
        run_until_over(&g);
        assert_string_equal(g.log, "stop 3, stop 3, stop 3, start 3");
        expect_end(&g, ROLL_STOPPED, ROLL_COMMAND_FAILED, 3);
}

static void a_resumed_roll_repeats_a_stop_that_may_not_have_run(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.r.params = with_a_command();
        roll_find(&g.r, 3)->phase = ROLL_STOPPING;
        roll_resume(&g.r, 0);
        stop(&g, 3);
        tick(&g);
        assert_string_equal(g.log, "stop 3, change 3, start 3");
}

static void a_registration_alone_never_counts_as_a_restart(void **state)
{
        struct rig g;

        (void)state;
        for (size_t i = 0; i < 3; i++) {
                static const enum roll_phase phases[] = {ROLL_WAITING, ROLL_RESTARTING, ROLL_RETURNING};

                set_up_without_third(&g, params);
                roll_find(&g.r, 3)->phase = phases[i];
                roll_find(&g.r, 3)->was_down = phases[i] == ROLL_WAITING;
                g.b[3].up = true;
                g.b[3].epoch = ++g.lives;
                run_until_over(&g);
                assert_int_equal(g.r.state, ROLL_COMPLETE);
                assert_non_null(strstr(g.log, "drain 3, restart 3"));
        }
}

static void a_stopped_broker_whose_restart_fails_is_started_and_gets_a_turn(void **state)
{
        struct rig g;

        (void)state;
        set_up_without_third(&g, params);
        g.result[ROLL_JOB_RESTART] = ROLL_FAILED;
        tick(&g);
        tick(&g);
        assert_string_equal(g.log, "restart 3, start 3");
        g.result[ROLL_JOB_RESTART] = ROLL_OK;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_non_null(strstr(g.log, "drain 3, restart 3"));
}

static void nobody_is_touched_while_a_broker_outside_the_roll_is_down(void **state)
{
        static const int32_t ids[] = {1, 2};
        struct rig g;

        (void)state;
        set_up(&g, &params);
        assert_int_equal(roll_begin(&g.r, &params, ids, 2, &g.look, 0), 0);
        stop(&g, 3);
        run_until_over(&g);
        assert_string_equal(g.log, "");
        expect_end(&g, ROLL_STOPPED, ROLL_BROKER_GONE, 3);
}

static void a_drain_is_undone_when_another_broker_goes_down_and_taken_up_when_it_is_back(void **state)
{
        struct roll_order o;
        struct rig g;

        (void)state;
        set_up(&g, &params);
        tick(&g); /* check, drain, and the restart would follow */
        set_up(&g, &params);
        g.now += STEP;
        assert_true(roll_next(&g.r, &g.look, g.now, &o));
        roll_on_result(&g.r, 2, ROLL_JOB_CHECK, ROLL_OK, g.now);
        assert_true(roll_next(&g.r, &g.look, g.now, &o));
        assert_int_equal(o.job, ROLL_JOB_DRAIN);
        stop(&g, 3); /* while it drains */
        for (int i = 0; i < 5; i++)
                tick(&g);
        assert_string_equal(g.log, "undo 2");
        assert_int_equal(roll_find(&g.r, 2)->phase, ROLL_WAITING);
        start(&g, 3);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_int_equal(g.most_down, 1);
        /* Its new life came after the roll began: a restart is a restart. */
        assert_true(roll_find(&g.r, 3)->elsewhere);
        assert_null(strstr(g.log, "drain 3"));
}

static void a_drained_broker_is_not_stopped_while_another_is_missing(void **state)
{
        struct roll_order o;
        struct rig g;

        (void)state;
        set_up(&g, &params);
        assert_true(roll_next(&g.r, &g.look, 1, &o));
        roll_on_result(&g.r, 2, ROLL_JOB_CHECK, ROLL_OK, 1);
        assert_true(roll_next(&g.r, &g.look, 1, &o));
        stop(&g, 1);
        roll_on_result(&g.r, 2, ROLL_JOB_DRAIN, ROLL_OK, 1);
        look(&g);
        assert_false(roll_next(&g.r, &g.look, 2, &o));
        assert_int_equal(roll_find(&g.r, 2)->phase, ROLL_DRAINING);
}

static void partitions_that_do_not_heal_end_the_roll_and_progress_is_waited_for(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        run_until(&g, 2, ROLL_DONE);
        assert_null(strstr(g.log, "check 3"));
        g.b[3].behind = 100; /* 100 looks of a second each, with less each time: longer than heal_ms */
        for (int i = 0; i < 20; i++)
                tick(&g);
        assert_int_equal(g.r.state, ROLL_GOING);
        assert_null(strstr(g.log, "check 3"));
        for (int i = 0; i < 40; i++) {
                g.b[3].behind = 50;
                tick(&g);
        }
        expect_end(&g, ROLL_STOPPED, ROLL_UNDER_REPLICATED, ROLL_UNKNOWN);
        assert_int_equal(g.r.count, 10);
}

static void an_offline_partition_ends_the_roll_but_not_one_that_has_its_only_replica_there(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.result[ROLL_JOB_START] = g.result[ROLL_JOB_RESTART] = ROLL_FAILED;
        roll_find(&g.r, 2)->single = 1;
        run_until(&g, 2, ROLL_DRAINING + 1);
        g.offline = 1;
        g.b[2].up = false;
        tick(&g);
        assert_int_equal(g.r.trouble, ROLL_NO_TROUBLE);
        g.result[ROLL_JOB_START] = ROLL_OK;
        g.offline = 2;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_OFFLINE, ROLL_UNKNOWN);
        assert_true(g.b[2].up); /* nobody is left down */
}

static void another_drain_is_waited_for_and_named(void **state)
{
        struct roll_order o;
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.b[3].drained = true; /* an operator's */
        look(&g);
        assert_false(roll_next(&g.r, &g.look, 1, &o));
        assert_int_equal(g.r.trouble, ROLL_OTHER_DRAIN);
        assert_int_equal(g.r.who, 3);
        g.b[3].drained = false;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void a_broker_that_does_not_come_back_ends_the_roll(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        run_until(&g, 2, ROLL_RETURNING);
        for (int i = 0; i < 200; i++) {
                stop(&g, 2);
                tick(&g);
        }
        expect_end(&g, ROLL_STOPPED, ROLL_NOT_BACK, 2);
        assert_null(strstr(g.log, "check 3"));

        /* Taken up again it is started. */
        roll_resume(&g.r, g.now);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_non_null(strstr(g.log, "restart 2, start 2, check 3"));
}

static void a_restart_that_restarts_nothing_ends_the_roll(void **state)
{
        struct roll_order o;
        struct rig g;

        (void)state;
        set_up(&g, &params);
        for (int i = 0; i < 3; i++) {
                assert_true(roll_next(&g.r, &g.look, 1, &o));
                roll_on_result(&g.r, 2, o.job, ROLL_OK, 1); /* and the process is the same */
        }
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_NOT_RESTARTED, 2);

        /* By then somebody has mended the command. */
        roll_resume(&g.r, g.now);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_string_equal(g.log,
                            "drain 2, restart 2, check 3, drain 3, restart 3, check 1, drain 1, restart 1");
}

static void a_new_registration_of_the_same_process_is_no_restart(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.b[3].epoch = ++g.lives; /* its session expired (F1) */
        run_until_over(&g);
        assert_non_null(strstr(g.log, "restart 3"));
}

/* With a command between, a restart by somebody else has not done what the roll is for. */
static void who_was_restarted_by_hand_meanwhile_is_upgraded_all_the_same(void **state)
{
        struct roll_params p = with_a_command();
        struct rig g;

        (void)state;
        set_up(&g, &p);
        run_until(&g, 2, ROLL_RETURNING);
        stop(&g, 3);
        start(&g, 3);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_non_null(strstr(g.log, "check 3, drain 3, stop 3, change 3, start 3, check 1"));
}

static void what_a_check_says_is_obeyed(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.result[ROLL_JOB_CHECK] = ROLL_NOT_YET;
        for (int i = 0; i < 10; i++)
                tick(&g);
        assert_int_equal(g.r.state, ROLL_GOING);
        g.result[ROLL_JOB_CHECK] = ROLL_OK;
        run_until(&g, 2, ROLL_DONE);
        g.result[ROLL_JOB_CHECK] = ROLL_HARM;
        int64_t began_ms = g.now;

        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_UNSAFE, 3);
        assert_in_range(g.now - began_ms, 0, 3 * STEP); /* the timeout would give the same ending */
        assert_null(strstr(g.log, "drain 3"));
}

static void a_failed_drain_ends_the_roll_and_stops_nobody(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.result[ROLL_JOB_DRAIN] = ROLL_FAILED;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_DRAIN_FAILED, 2);
        assert_string_equal(g.log, "check 2, drain 2");
}

static void a_change_that_fails_three_times_brings_the_broker_back_as_it_was(void **state)
{
        struct roll_params p = with_a_command();
        struct rig g;

        (void)state;
        set_up(&g, &p);
        g.result[ROLL_JOB_CHANGE] = ROLL_FAILED;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_COMMAND_FAILED, 2);
        assert_string_equal(g.log, "check 2, drain 2, stop 2, change 2, change 2, change 2, start 2");
        assert_int_equal(roll_find(&g.r, 2)->phase, ROLL_WAITING);

        /* Taken up again, it begins with the same broker. */
        g.result[ROLL_JOB_CHANGE] = ROLL_OK;
        roll_resume(&g.r, g.now);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_int_equal(g.most_down, 1);
}

static void a_host_that_is_not_reached_for_a_while_has_its_broker_started_when_it_is(void **state)
{
        struct roll_params p = with_a_command();
        struct rig g;

        (void)state;
        set_up(&g, &p);
        g.result[ROLL_JOB_START] = ROLL_NOT_YET;
        run_until(&g, 2, ROLL_STARTING);
        for (int i = 0; i < 50; i++)
                tick(&g);
        assert_int_equal(g.r.state, ROLL_GOING);
        g.result[ROLL_JOB_START] = ROLL_OK;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void a_host_that_is_never_reached_again_ends_the_roll_and_does_not_hold_its_end(void **state)
{
        struct roll_params p = with_a_command();
        struct rig g;
        int64_t since;

        (void)state;
        p.return_ms = 900000;
        set_up(&g, &p);
        g.result[ROLL_JOB_START] = ROLL_NOT_YET;
        run_until(&g, 2, ROLL_STARTING);
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_COMMAND_FAILED, 2);

        roll_resume(&g.r, g.now); /* --abort */
        roll_end(&g.r, ROLL_INTERRUPTED, ROLL_UNKNOWN, g.now);
        since = g.now;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_ABORTED);
        assert_in_range(g.now - since, 60000, 130000);
}

static void a_stop_command_that_fails_leaves_the_broker_up_and_undrained(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.result[ROLL_JOB_RESTART] = ROLL_FAILED;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_COMMAND_FAILED, 2);
        assert_string_equal(g.log, "check 2, drain 2, restart 2, restart 2, restart 2, undo 2");
}

static void an_unclean_stop_ends_the_roll_once_the_broker_is_back(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        run_until(&g, 2, ROLL_RETURNING);
        roll_find(&g.r, 2)->unclean = true;
        run_until_over(&g);
        expect_end(&g, ROLL_STOPPED, ROLL_UNCLEAN_STOP, 2);
        assert_int_equal(roll_find(&g.r, 2)->phase, ROLL_DONE);
}

static void an_interruption_undoes_a_drain_and_leaves_nobody_down(void **state)
{
        struct roll_params p = params;
        struct roll_order o;
        struct rig g;

        (void)state;
        set_up(&g, &params);
        for (int i = 0; i < 2; i++) {
                assert_true(roll_next(&g.r, &g.look, 1, &o));
                if (i == 0)
                        roll_on_result(&g.r, 2, o.job, ROLL_OK, 1);
        }
        roll_end(&g.r, ROLL_INTERRUPTED, ROLL_UNKNOWN, 1);
        run_until_over(&g);
        assert_string_equal(g.log, "undo 2");
        assert_int_equal(g.r.state, ROLL_ABORTED);

        p.split = true;
        p.any_restart = false;
        set_up(&g, &p);
        g.result[ROLL_JOB_CHANGE] = ROLL_FAILED;
        run_until(&g, 2, ROLL_CHANGING);
        roll_end(&g.r, ROLL_INTERRUPTED, ROLL_UNKNOWN, g.now);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_ABORTED);
        assert_true(g.b[2].up);
}

static void the_only_broker_is_started_although_no_controller_answers(void **state)
{
        static const int32_t ids[] = {1};
        struct rig g;

        (void)state;
        set_up(&g, &params);
        assert_int_equal(roll_begin(&g.r, &params, ids, 1, &g.look, 0), 0);
        roll_find(&g.r, 1)->phase = ROLL_RESTARTING; /* as read from the file of a roll that was killed */
        roll_resume(&g.r, 0);
        stop(&g, 1);
        g.silent = true;
        tick(&g);
        assert_string_equal(g.log, "start 1");
        g.silent = false;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void two_may_be_away_at_once_where_that_is_asked_for(void **state)
{
        struct roll_params p = params;
        struct rig g;

        (void)state;
        p.max_away = 2;
        set_up(&g, &p);
        tick(&g);
        assert_string_equal(g.log, "check 2, drain 2, restart 2, check 3, drain 3, restart 3");
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_non_null(strstr(g.log, "check 1, drain 1, restart 1")); /* the controller: last, and alone */
}

/* Killed with two away, and taken up by somebody who wants one at a time from now on. */
static void taken_up_with_fewer_at_once_it_waits_for_those_that_are_away(void **state)
{
        struct roll_params p = params;
        struct rig g;

        (void)state;
        p.max_away = 2;
        set_up(&g, &p);
        tick(&g);
        g.r.params.max_away = 1;
        roll_resume(&g.r, g.now);
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_string_equal(g.log, "check 2, drain 2, restart 2, check 3, drain 3, restart 3, "
                                   "start 2, start 3, check 1, drain 1, restart 1");
}

static uint32_t next_random(uint32_t *x) /* xorshift */
{
        *x ^= *x << 13;
        *x ^= *x >> 17;
        *x ^= *x << 5;
        return *x;
}

/* Killed at any point, with orders carried out, half carried out or not at all, and taken up from what was
 * saved. */
static void whatever_moment_it_is_killed_at_it_ends_and_never_are_two_down(void **state)
{
        (void)state;
        for (unsigned seed = 0; seed < 20000; seed++) {
                struct roll_params p = params;
                struct roll_order o;
                struct roll saved;
                struct rig g;
                uint32_t random = seed * 2654435761u + 1;
                int kills = 0;

                p.split = seed & 1;
                p.any_restart = !p.split;
                set_up(&g, &p);
                for (int i = 0; i < 2000 && !roll_is_over(&g.r); i++) {
                        g.now += STEP;
                        for (int32_t id = 1; id <= N; id++)
                                g.b[id].behind = MAX(g.b[id].behind - 1, 0);
                        look(&g);
                        while (roll_next(&g.r, &g.look, g.now, &o)) {
                                uint32_t fate = next_random(&random) % 8;

                                saved = g.r; /* written before anything is done */
                                g.log[0] = '\0';
                                if (fate != 0 || kills == 20)
                                        obey(&g, &o);
                                if (fate > 1 || kills == 20) {
                                        roll_on_result(&g.r, o.id, o.job, ROLL_OK, g.now);
                                        look(&g);
                                        continue;
                                }
                                kills++;
                                g.r = saved;
                                for (int32_t k = 0; k < g.r.n; k++) /* not kept on disk */
                                        g.r.brokers[k].drained = g.r.brokers[k].down = false;
                                roll_resume(&g.r, g.now);
                                look(&g);
                        }
                }
                if (g.r.state != ROLL_COMPLETE || g.most_down > 1)
                        print_message("seed %u: state %s, %d down at once\n", seed,
                                      roll_state_name(g.r.state), g.most_down);
                assert_int_equal(g.r.state, ROLL_COMPLETE);
                assert_int_equal(g.most_down, p.split ? 1 : 0);
                for (int32_t id = 1; id <= N; id++)
                        assert_true(g.b[id].up && g.b[id].life > 3 * 7); /* and each was restarted */
        }
}

static void a_broker_that_has_stepped_down_is_restarted_first_without_a_wait_for_its_replicas(void **state)
{
        struct rig g;

        (void)state;
        set_up(&g, &params);
        g.b[3].stepped_down = true;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        assert_string_equal(g.log, "check 3, drain 3, restart 3, check 2, drain 2, restart 2, "
                                   "check 1, drain 1, restart 1");
}

/* Broker 2 settles for twice the heal timeout. With @period_ms it starts again that often. */
static void settle_second(struct rig *g, int64_t period_ms)
{
        set_up(g, &params);
        run_until(g, 2, ROLL_RETURNING);
        for (int64_t ms = 0; ms < 2 * params.heal_ms; ms += STEP) {
                g->b[2].back = (struct return_progress){
                        .wait = RETURN_SETTLING, .settle_left_ms = 2 * params.heal_ms - ms % period_ms};
                tick(g);
                assert_int_equal(roll_find(&g->r, 3)->phase, ROLL_WAITING);
        }
        g->b[2].back.wait = RETURN_DONE;
        run_until_over(g);
}

static void a_broker_that_lost_the_slot_settles_as_long_as_its_holder(void **state)
{
        struct roll_params two = params;
        struct rig g;

        (void)state;
        two.max_away = 2;
        set_up(&g, &two);
        run_until(&g, 3, ROLL_RETURNING);
        roll_on_slot_taken(&g.r, 3);
        for (int64_t left_ms = 2 * params.heal_ms; left_ms > 0; left_ms -= STEP) {
                g.b[3].back = (struct return_progress){.wait = RETURN_SETTLING, .settle_left_ms = left_ms};
                tick(&g);
                assert_int_equal(roll_find(&g.r, 2)->phase, ROLL_RETURNING);
        }
        g.b[3].back.wait = RETURN_DONE;
        run_until_over(&g);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
}

static void settling_counts_as_progress_unless_it_keeps_starting_again(void **state)
{
        struct rig g;

        (void)state;
        settle_second(&g, INT64_MAX);
        assert_int_equal(g.r.state, ROLL_COMPLETE);
        settle_second(&g, 5000);
        expect_end(&g, ROLL_STOPPED, ROLL_BEHIND, 2);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_broker_that_lost_the_slot_settles_as_long_as_its_holder),
                cmocka_unit_test(settling_counts_as_progress_unless_it_keeps_starting_again),
                cmocka_unit_test(one_after_the_other_and_the_controller_last),
                cmocka_unit_test(no_broker_stops_before_the_probe_has_a_baseline),
                cmocka_unit_test(a_slow_broker_halts_the_roll_also_when_it_is_resumed),
                cmocka_unit_test(the_last_restart_and_concurrent_ones_are_probed_too),
                cmocka_unit_test(with_a_command_between_each_is_stopped_changed_and_started),
                cmocka_unit_test(a_broker_of_the_roll_that_is_down_already_comes_first_and_is_not_drained),
                cmocka_unit_test(an_unregistered_broker_is_stopped_before_its_host_is_changed),
                cmocka_unit_test(a_resumed_roll_repeats_a_stop_that_may_not_have_run),
                cmocka_unit_test(a_registration_alone_never_counts_as_a_restart),
                cmocka_unit_test(a_stopped_broker_whose_restart_fails_is_started_and_gets_a_turn),
                cmocka_unit_test(nobody_is_touched_while_a_broker_outside_the_roll_is_down),
                cmocka_unit_test(
                        a_drain_is_undone_when_another_broker_goes_down_and_taken_up_when_it_is_back),
                cmocka_unit_test(a_drained_broker_is_not_stopped_while_another_is_missing),
                cmocka_unit_test(partitions_that_do_not_heal_end_the_roll_and_progress_is_waited_for),
                cmocka_unit_test(
                        an_offline_partition_ends_the_roll_but_not_one_that_has_its_only_replica_there),
                cmocka_unit_test(another_drain_is_waited_for_and_named),
                cmocka_unit_test(a_broker_that_does_not_come_back_ends_the_roll),
                cmocka_unit_test(a_restart_that_restarts_nothing_ends_the_roll),
                cmocka_unit_test(a_new_registration_of_the_same_process_is_no_restart),
                cmocka_unit_test(who_was_restarted_by_hand_meanwhile_is_upgraded_all_the_same),
                cmocka_unit_test(what_a_check_says_is_obeyed),
                cmocka_unit_test(a_failed_drain_ends_the_roll_and_stops_nobody),
                cmocka_unit_test(a_change_that_fails_three_times_brings_the_broker_back_as_it_was),
                cmocka_unit_test(a_host_that_is_not_reached_for_a_while_has_its_broker_started_when_it_is),
                cmocka_unit_test(a_host_that_is_never_reached_again_ends_the_roll_and_does_not_hold_its_end),
                cmocka_unit_test(a_stop_command_that_fails_leaves_the_broker_up_and_undrained),
                cmocka_unit_test(an_unclean_stop_ends_the_roll_once_the_broker_is_back),
                cmocka_unit_test(an_interruption_undoes_a_drain_and_leaves_nobody_down),
                cmocka_unit_test(the_only_broker_is_started_although_no_controller_answers),
                cmocka_unit_test(
                        a_broker_that_has_stepped_down_is_restarted_first_without_a_wait_for_its_replicas),
                cmocka_unit_test(two_may_be_away_at_once_where_that_is_asked_for),
                cmocka_unit_test(taken_up_with_fewer_at_once_it_waits_for_those_that_are_away),
                cmocka_unit_test(whatever_moment_it_is_killed_at_it_ends_and_never_are_two_down),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
