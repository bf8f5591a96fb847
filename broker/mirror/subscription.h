/* Delivers the settings of chosen topics from the mirror to one loop, on which everything here runs.
 *
 * A topic receives only combinations of its own settings and the defaults that were in force together. Until
 * a new one is proven, it keeps the previous one. Without memory the process exits, because a change that is
 * dropped could delete records. */
#pragma once

#include "mirror/effective_core.h"
#include "mirror/mirror.h"
#include "wire/api_topic.h"

struct subscription;

/* The views are valid during the call. */
struct subscription_ops {
        /* Returns whether the change concerns the topics. It precedes each on_topic with those defaults. */
        bool (*on_defaults)(const struct settings_view *v, void *userdata);
        void (*on_topic)(const char *topic, const struct layer_view *own, void *userdata);
        void (*on_broker_named)(void *userdata); /* by a notification, possibly. May be NULL */
        void *userdata;
};

int subscription_new(struct mirror *m, struct loop *loop, const struct subscription_ops *ops,
                     struct subscription **ret) must_check;
/* After mirror_stop(), once the loop has run its tasks. */
struct subscription *subscription_free(struct subscription *s);

/* Follows @topics from now on. @fn runs once their settings are delivered, known or not, or the mirror has
 * stopped; within this call if all are known already. A topic is read again if it is fresh or has another
 * ID, because a creation writes no notification. @fn may be NULL. */
void subscription_add(struct subscription *s, const struct api_topic *topics, size_t n, loop_task_fn fn,
                      void *userdata);
void subscription_remove(struct subscription *s, const char *topic); /* NULL: all */
/* Reads and delivers the defaults, and then calls @fn, never within this call. */
void subscription_read_defaults(struct subscription *s, loop_task_fn fn, void *userdata);
