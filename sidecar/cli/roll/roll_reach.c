#include "cli/roll/roll_reach.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/loop.h"
#include "cli/roll/roll_deputy.h"

#define AT_ONCE  16
#define LIMIT_MS 20000

struct reaching {
        const struct roll_record *record;
        struct loop *loop;
        struct
        try {
                struct reaching *all;
                struct command *command;
                int32_t at; /* among the record's brokers */
        }
        tries[AT_ONCE];
        int32_t next, open;
        int status;
};

static void begin_next(struct try *t);

/* What ssh and shells end with when they do not get there. A host that is reached may have no `true`, or
 * allow nothing but the commands of a roll. */
static bool is_unreached(int status)
{
        return status < 0 || status == 126 || status == 127 || status == 255;
}

static void report_unreached(const struct try *t, int status, const char *output)
{
        const struct roll_record *record = t->all->record;
        char why[400];

        command_describe(status, output, why, sizeof(why));
        (void)fprintf(stderr,
                      "stepdown roll: --host-command cannot reach the host of broker %" PRId32 ", '%s': %s\n",
                      record->roll.brokers[t->at].id, record->notes[t->at].host, why);
        t->all->status = CLI_FAILED;
}

static void on_end(int status, const char *output, void *userdata)
{
        struct try *t = userdata;
        struct reaching *all = t->all;

        if (is_unreached(status))
                report_unreached(t, status, output);
        t->command = command_free(t->command);
        all->open--;
        begin_next(t);
        if (all->open == 0)
                loop_stop(all->loop);
}

static int run_command(struct try *t)
{
        const struct command_place place = {.host = t->all->record->notes[t->at].host,
                                            .broker = t->all->record->roll.brokers[t->at].id,
                                            .command = ROLL_REACH_COMMAND};
        int r = command_new(t->all->loop, &place, LIMIT_MS, on_end, t, &t->command);

        if (r == 0)
                command_go(t->command);
        return r;
}

static void begin_next(struct try *t)
{
        struct reaching *all = t->all;
        int r;

        while (all->next < all->record->roll.n) {
                t->at = all->next++;
                if (!all->record->roll.brokers[t->at].ours)
                        continue;
                r = run_command(t);
                if (r == 0) {
                        all->open++;
                        return;
                }
                report_unreached(t, r, "");
        }
}

int roll_reach(const struct roll_record *record)
{
        struct reaching all = {.record = record, .status = CLI_OK};
        int r;

        r = loop_new("reach", &all.loop);
        for (int i = 0; r == 0 && i < AT_ONCE; i++) {
                all.tries[i].all = &all;
                begin_next(&all.tries[i]);
        }
        if (r == 0 && all.open > 0)
                r = loop_run(all.loop);
        all.loop = loop_free(all.loop);
        if (r < 0)
                (void)fprintf(stderr, "stepdown roll: %s\n", strerrordesc_np(-r));
        return r < 0 ? CLI_FAILED : all.status;
}
