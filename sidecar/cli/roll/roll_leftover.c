#include "cli/roll/roll_leftover.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>

#include "cli/common/cli.h"
#include "cli/roll/roll_drain.h"

struct undo {
        struct reason *why;
        bool has_succeeded;
};

/* The drain of an operator, or of an operator's roll, is not ours to undo. */
static bool is_left_by_job(const struct doc_drain *h)
{
        return strcmp(h->state ?: "", "draining") == 0 &&
               strcmp(h->requested_by ?: "", ROLL_REQUESTER) == 0 &&
               fnmatch("rolling restart *: job *", h->reason ?: "", 0) == 0;
}

static void on_undone(const struct controller_result *r, void *userdata)
{
        struct undo *u = userdata;

        u->has_succeeded = (r->reply.kind == RESPONSE_OK && !r->reply.zookeeper_down) ||
                           r->reply.kind == RESPONSE_UNKNOWN_NODE;
        reason_format(u->why, "cannot undo the drain of an earlier Job: %.500s", r->message);
}

int roll_leftovers_undo(const struct sidecar_config *config, struct reason *why)
{
        const struct driver_config driver = sidecar_config_driver(config);
        cleanup_with(document_done) struct document d = {0};
        const struct doc_common *c = &d.cluster.common;

        reason_format(why, "no controller is responding");
        if (query_run(&driver, &(struct driver_request){.op = DRIVER_CLUSTER, .broker = -1},
                      (struct query_policy){0}, query_keep_document, &d) < 0 ||
            !d.json)
                return -EHOSTUNREACH;
        /* An undo would call the shutdown off. */
        if (c->cluster_shutdown)
                return 0;
        for (size_t i = 0; i < c->holders.n; i++) {
                const struct doc_drain *h = &c->holders.items[i];
                const struct driver_request request = {.op = DRIVER_DRAIN_UNDO, .broker = h->broker};
                struct undo u = {.why = why};

                if (!is_left_by_job(h))
                        continue;
                if (query_run(&driver, &request, (struct query_policy){0}, on_undone, &u) < 0 ||
                    !u.has_succeeded)
                        return -EHOSTUNREACH;
                (void)cli_fail(CLI_OK, "roll", "broker %" PRId32 ": undid the drain of an earlier Job (%s)",
                               h->broker, h->reason);
        }
        return 0;
}
