/* Moves the drain slot on for the stand-alone gate, where no sidecar does: it records that the holder has
 * gone down and come back. If no replica saw the node down, a new pod in the old one's place proves the
 * restart. Every replica runs one. On the loop's thread only. */
#pragma once

#include "kube/api_server.h"

struct slot_watch;

/* Called after each poll. */
typedef void (*slot_watch_fn)(bool responded, void *userdata);

/* The arguments must outlive it. -ENOMEM. */
int slot_watch_new(struct loop *loop, const struct sidecar_config *config, struct querier *driver,
                   struct api_server *api, slot_watch_fn fn, void *userdata, struct slot_watch **ret)
        must_check;
struct slot_watch *slot_watch_free(struct slot_watch *w);
/* The slot may have a new holder. */
void slot_watch_wake(struct slot_watch *w);

/* Reports that the process for which drain @drain_id was granted has exited. It changes nothing if that drain
 * has ended. Like query_send(). */
int slot_report_exit(struct querier *d, int32_t node, const char *drain_id, query_fn fn, void *userdata,
                     struct query **ret) must_check;
