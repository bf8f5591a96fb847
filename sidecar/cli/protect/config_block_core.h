/* The block of sidecar.yaml that `stepdown protect` manages. The rest of the file is the operator's, and is
 * kept byte for byte. Settings are JSON objects of strings. Pure. */
#pragma once

#include <jansson.h>

#include "base/buf.h"

struct config_block {
        struct buf outside; /* the operator's lines */
        size_t n_after;     /* bytes of them that follow the block */
        json_t *derived;    /* found by an earlier run */
        json_t *given;      /* from the options of this or an earlier run */
};

/* Fills the zeroed @ret; release it with config_block_done() either way. -EBADMSG: the block is damaged;
 * -ENOMEM. */
int config_block_split(const char *text, struct config_block *ret) must_check;
void config_block_done(struct config_block *b);
/* The whole file. A key of @operators, which are set outside the block, is left out of it, and a given key
 * replaces a derived one. -ENOMEM. */
int config_block_join(const struct config_block *b, const json_t *operators, struct buf *out) must_check;

/* bootstrap.servers: @first, then a few other brokers. Those of the list @previous stay, so that a broker
 * that is down changes nothing. @cluster: the document of DRIVER_CLUSTER, or NULL. -ENOMEM. */
int config_block_bootstrap(const char *first, const char *previous, const json_t *cluster, struct buf *out)
        must_check;
