#include "cli/roll/roll_force.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "cli/common/force_line.h"

struct roll_force {
        struct loop *loop;
        const char *key;
        struct roll *roll;
        struct roll_drains *drains;
        const struct roll_backend_events *events;
        struct force_line *line, *offer;
};

static bool on_force(const char *reason, void *userdata)
{
        struct roll_force *f = userdata;
        const struct roll_broker *b = roll_find_forceable(f->roll);
        char text[DRAIN_TEXT_MAX + 16];

        if (!b)
                return false;
        /* Without the offer the hook waits, and a second --force reaches it. */
        if (!f->offer)
                (void)!force_line_offer(f->loop, f->key, reason, &f->offer);
        roll_force(f->roll);
        (void)snprintf(text, sizeof(text), "forced: %s", reason);
        f->events->say(b->id, text, f->events->userdata);
        return true;
}

static const struct stop_status *on_status(void *userdata)
{
        const struct roll_force *f = userdata;
        const struct roll_broker *b = roll_find_forceable(f->roll);

        return b ? roll_drains_status(f->drains, b->id) : NULL;
}

static const struct force_line_ops ops = {on_force, on_status};

int roll_force_new(struct loop *loop, const char *key, struct roll *roll, struct roll_drains *drains,
                   const struct roll_backend_events *events, struct roll_force **ret)
{
        struct roll_force *f = malloc(sizeof(*f));

        assert(roll->params.takes_turn);
        if (!f)
                return -ENOMEM;
        *f = (struct roll_force){.loop = loop, .key = key, .roll = roll, .drains = drains, .events = events};
        /* If another restart of this broker has the line, a force ends both waits by restarting it. */
        (void)!force_line_open(loop, FORCE_LINE_RESTART, key, &ops, f, &f->line);
        *ret = f;
        return 0;
}

static void stop_listening(struct roll_force *f)
{
        f->line = force_line_close(f->line);
        f->offer = force_line_close(f->offer);
}

void roll_force_update(struct roll_force *f)
{
        if (!roll_find_forceable(f->roll))
                stop_listening(f);
}

struct roll_force *roll_force_free(struct roll_force *f)
{
        if (!f)
                return NULL;
        stop_listening(f);
        free(f);
        return NULL;
}
