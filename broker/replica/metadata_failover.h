/* What the metadata cache knows about brokers that have just failed; see failover_core.h. Any thread may call
 * these functions. Times are those of clock_mono_ms(). */
#pragma once

#include "replica/metadata_cache.h"

/* A replica fetcher's connection to broker @id has broken. */
void metadata_cache_note_break(struct metadata_cache *m, int32_t id);
/* It responds to a fetcher again. */
void metadata_cache_note_recovery(struct metadata_cache *m, int32_t id);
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
