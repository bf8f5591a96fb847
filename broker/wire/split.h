/* Refuses some items of a request, such as its topics, and lets the handler serve the rest. It applies to
 * APIs whose first response array answers their first request array item by item. One thread at a time. */
#pragma once

#include "wire/codec.h"

struct wire_subject { /* what an item names; absent fields are zero */
        struct wire_str name;
        struct uuid id;
        int8_t resource_type;
};

struct wire_split {
        const struct wire_api *api;
        int16_t version;
        struct arena arena; /* the refusals, which do not point into the request */
        char *refusals;
        int32_t n;
};

/* Removes each item for which @judge returns an error code from @request. Once per request. -ENOMEM. */
int wire_split(struct wire_split *s, void *request,
               int16_t (*judge)(const struct wire_subject *item, void *userdata), void *userdata) must_check;
/* A shallow copy of @response with the refusals appended; NULL: out of memory. */
const void *wire_split_merge(struct wire_split *s, const void *response);
/* Sets the top-level error code, if this version has one. */
void wire_set_error(const struct wire_message *m, int16_t version, void *response, int16_t error);
