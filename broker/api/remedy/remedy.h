/* Where the handlers let a remedy (table_core.h) change their response; forward.h has the others. A handler
 * first builds the response that the protocol asks for. Any thread that holds the request may call these. */
#pragma once

#include "api/remedy/table_core.h"
#include "api/request.h"
#include "replica/replica_manager.h"
#include "wire/fetch.h"
#include "wire/find_coordinator.h"
#include "wire/list_offsets.h"
#include "wire/metadata.h"
#include "wire/produce.h"

/* --- remedy.c --- */
void remedy_note_api_versions(struct api_request *r);
bool remedy_applies(const struct api_request *r, enum remedy remedy);

/* --- fetches.c --- */
/* @call->userdata must be @r. */
void remedy_prepare_fetch(struct api_request *r, struct replica_call *call);
/* A request with the API key @key waits behind the earlier ones of its connection. */
void remedy_note_queued(struct api *a, struct net_request *net, int16_t key);

/* --- lookups.c --- */
/* true: the handler must not respond, and is called again later. */
bool remedy_hold_metadata(struct api_request *r);
bool remedy_hold_coordinator(struct api_request *r, const struct find_coordinator_response *res);
void remedy_amend_metadata(struct api_request *r, struct metadata_response *res);

/* --- strays.c --- */
void strays_note_produce(struct api_request *r, const struct produce_response *res);
void strays_note_fetch(struct api_request *r, const struct fetch_response *res);
void strays_note_listing(struct api_request *r, const struct list_offsets_response *res);
void strays_amend_metadata(struct api_request *r, struct metadata_response *res);
