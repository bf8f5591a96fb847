/* What a rolling restart sees of the cluster: one look after the other, through its driver.
 *
 * A look is the controller's list of brokers, the state of those that are under way, and which process each
 * broker is. On its loop's thread only. */
#pragma once

#include <jansson.h>

#include "base/loop.h"
#include "cli/roll/roll_core.h"
#include "drain/sidecar_config.h"
#include "driver/documents.h"

struct roll_watch;

/* @look.answered is false when no controller did; roll_watch_trouble() says why. */
typedef void (*roll_look_fn)(const struct roll_look *look, void *userdata);
/* @body NULL: no answer, or another status than 200; @message says what came instead. */
typedef void (*roll_body_fn)(const json_t *body, const char *message, void *userdata);

/* @config must outlive the watch. -ENOMEM, -EINVAL (endpoints). */
int roll_watch_new(struct loop *loop, const struct sidecar_config *config, struct roll_watch **ret)
        must_check;
struct roll_watch *roll_watch_free(struct roll_watch *w); /* nothing is called any more */
DEFINE_FREEP(struct roll_watch, roll_watch_free)

/* Begin a look; @fn is called once, later. @closely: whose replicas matter, and whose process is asked for
 * even if its registration is the one that was seen before. -EBUSY: the last one has not ended. */
int roll_watch_look(struct roll_watch *w, const int32_t *closely, int32_t n, roll_look_fn fn, void *userdata)
        must_check;
/* One query, first at the endpoint that answered last. -EBUSY: the last one has not ended. */
int roll_watch_get(struct roll_watch *w, struct driver_request request, roll_body_fn fn, void *userdata)
        must_check;
const char *roll_watch_trouble(const struct roll_watch *w);
/* Where clients reach a broker, as it was registered last; "" when it never was. */
const char *roll_watch_host(const struct roll_watch *w, int32_t id);
const char *roll_watch_rack(const struct roll_watch *w, int32_t id); /* "": none or unknown */
/* Bodies of /v1/cluster and /v1/broker. -EBADMSG; *ret is written only on success. */
int roll_read_cluster(const struct cluster_doc *c, struct roll_look *ret) must_check;
int roll_parse_life(const json_t *body, int32_t id, int64_t *ret) must_check;
