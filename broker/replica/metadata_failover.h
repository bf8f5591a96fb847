/* What the metadata cache knows about brokers that have just failed; see failover_core.h. Any thread may call
 * these functions. Times are those of clock_mono_ms(). */
#pragma once

#include "replica/metadata_cache.h"

#define METADATA_DEPARTURES_MAX 8 /* so that the expiry of all sessions causes no flood of probes */

struct metadata_departure {
        struct metadata_broker broker;
        int64_t at_ms;
};

/* A replica fetcher's connection to broker @id has broken. */
void metadata_cache_note_break(struct metadata_cache *m, int32_t id);
/* It responds to a fetcher again. */
void metadata_cache_note_recovery(struct metadata_cache *m, int32_t id);
/* A fetcher's working connection to broker @id has a request outstanding. If this returns 0, and not -ENOMEM,
 * metadata_cache_end_awaiting() must follow when the connection fails or falls idle. */
int metadata_cache_begin_awaiting(struct metadata_cache *m, int32_t id) must_check;
void metadata_cache_end_awaiting(struct metadata_cache *m, int32_t id);
/* Until when responses should not name the suspect. It is in the past if there is none. */
int64_t metadata_cache_suspect_until_ms(struct metadata_cache *m);
bool metadata_cache_is_suspect(struct metadata_cache *m, int32_t id);
/* Whether the suspect still leads a partition that @req asks for. */
bool metadata_cache_names_suspect(struct metadata_cache *m, const struct metadata_request *req,
                                  int16_t version);
/* Adds a suspect that has just departed to the brokers of @res, with its address on @listener, which is ""
 * for the inter-broker listener. Without memory, @res stays as it is. */
void metadata_cache_list_suspect(struct metadata_cache *m, const char *listener, struct arena *a,
                                 struct metadata_response *res);

/* Returns, once each, the departures in the latest update of which clients may be unaware. */
bool metadata_cache_take_departure(struct metadata_cache *m, struct metadata_departure *ret);
/* Whether a topic has got a new leader around the time of @d, or still needs one. @id counts if @name is
 * empty. */
bool metadata_cache_has_failed_over(struct metadata_cache *m, const struct metadata_departure *d,
                                    struct wire_str name, const struct uuid *id);
/* The number of live brokers with a lower ID. */
int32_t metadata_cache_rank(struct metadata_cache *m, int32_t id);
