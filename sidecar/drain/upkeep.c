#include "drain/upkeep.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/slog.h"
#include "driver/query.h"

#define PENDING_MS 1000 /* shorter than any restart, so that the broker is seen while it is down */
#define WATCH_MS   3000 /* a declared shutdown waits only a little longer for every sidecar to read it */

struct upkeep {
        struct drain_run *run;
        const struct sidecar_config *config;
        struct loop_timer *timer, *watch_timer;
        struct query *call, *watch_call;
        char *marker; /* exists while a restart is unreported */
        bool restarted, pending;
        struct reason logged;
};

static void set_restarted(struct upkeep *u, bool restarted)
{
        if (restarted)
                (void)!fs_write_atomic(u->marker, "", 0); /* only a crash of the sidecar needs it */
        else if (u->restarted)
                (void)unlink(u->marker);
        u->restarted = restarted;
}

void upkeep_log(const struct controller_result *r, struct reason *logged)
{
        if (r->http_status == DRIVER_BUSY)
                return;
        if (!r->doc && strncmp(r->message, logged->text, sizeof(logged->text) - 1) != 0)
                slog_warning("upkeep-failed", "cannot update the cluster's drain state; retrying",
                             SL_STR("why", r->message));
        reason_format(logged, "%s", r->message);
}

static void on_reply(const struct controller_result *reply, void *userdata)
{
        struct upkeep *u = userdata;
        bool denied = reply->http_status == DRIVER_DENIED;

        upkeep_log(reply, &u->logged);
        if (reply->doc && driver_has(u->config->broker_kind, DRIVER_NEEDS_UPKEEP))
                loop_timer_arm(u->watch_timer, WATCH_MS, 0);
        if (reply->doc) {
                u->pending = u->restarted || reply->doc->progress.pending;
                set_restarted(u, false);
        }
        loop_timer_arm(u->timer, (u->restarted || u->pending) && !denied ? PENDING_MS : u->config->refresh_ms,
                       0);
}

static int on_timer(struct loop *l, void *userdata)
{
        struct upkeep *u = userdata;

        (void)l;
        if (u->call || drain_phase_is_active(drain_run_status(u->run)->state) ||
            (!u->restarted && !driver_has(u->config->broker_kind, DRIVER_NEEDS_UPKEEP)))
                return 0;
        if (drain_run_send(u->run, u->restarted ? DRIVER_RESTARTED : DRIVER_UPKEEP, on_reply, u, &u->call) <
            0)
                loop_timer_arm(u->timer, PENDING_MS, 0);
        return 0;
}

/* A wrong password must not be tried every few seconds, so after a denial only upkeep resumes the watch. */
static void on_watched(const struct controller_result *reply, void *userdata)
{
        struct upkeep *u = userdata;

        if (reply->error != -EKEYREJECTED && reply->http_status != DRIVER_DENIED)
                loop_timer_arm(u->watch_timer, WATCH_MS, 0);
}

static int on_watch_timer(struct loop *l, void *userdata)
{
        struct upkeep *u = userdata;

        (void)l;
        /* A drain and upkeep read the slot themselves, and the next upkeep arms the timer again. */
        if (!u->call && !u->watch_call && !drain_phase_is_active(drain_run_status(u->run)->state))
                (void)!drain_run_send(u->run, DRIVER_WATCH, on_watched, u, &u->watch_call);
        return 0;
}

void upkeep_restarted(struct upkeep *u)
{
        if (!driver_has(u->config->broker_kind, DRIVER_SURVIVES_RESTART))
                return;
        u->call = query_cancel(u->call);
        set_restarted(u, true);
        loop_timer_arm(u->timer, 0, 0);
}

void upkeep_note_drain(struct upkeep *u, enum drain_phase to)
{
        u->pending = true;
        if (!drain_phase_is_active(to)) {
                loop_timer_arm(u->timer, 0, 0);
                return;
        }
        u->watch_call = query_cancel(u->watch_call);
        /* A late report of the previous restart would end this drain. */
        u->call = query_cancel(u->call);
        set_restarted(u, false);
}

int upkeep_new(struct loop *loop, struct drain_run *run, const struct sidecar_config *config,
               struct upkeep **ret)
{
        struct upkeep *u = calloc(1, sizeof(*u));

        if (!u)
                return -ENOMEM;
        *u = (struct upkeep){.run = run, .config = config, .pending = true};
        if (asprintf(&u->marker, "%s/restart-unreported", config->state_dir) < 0)
                u->marker = NULL;
        if (!u->marker || loop_add_timer(loop, on_timer, u, &u->timer) < 0 ||
            loop_add_timer(loop, on_watch_timer, u, &u->watch_timer) < 0) {
                (void)upkeep_free(u);
                return -ENOMEM;
        }
        u->restarted =
                driver_has(config->broker_kind, DRIVER_SURVIVES_RESTART) && access(u->marker, F_OK) == 0;
        loop_timer_arm(u->timer, 0, 0);
        *ret = u;
        return 0;
}

struct upkeep *upkeep_free(struct upkeep *u)
{
        if (!u)
                return NULL;
        (void)query_cancel(u->call);
        (void)query_cancel(u->watch_call);
        (void)loop_timer_remove(u->timer);
        (void)loop_timer_remove(u->watch_timer);
        free(u->marker);
        free(u);
        return NULL;
}
