/* The result of an examination: whether a stop of the local broker is protected, check by check. Pure. */
#pragma once

#include <jansson.h>

#include "base/util.h"

#define FINDINGS_MAX 32

enum finding_result {
        FINDING_OK,
        FINDING_WARNING, /* stops wait, but something limits the protection */
        FINDING_UNKNOWN, /* an earlier failure or a missing optional right prevents the check */
        FINDING_FAILED,  /* a stop would go ahead unprotected */
        N_FINDING_RESULTS
};

struct finding {
        char name[32], message[768], fix[512];
        enum finding_result result;
        bool is_outage; /* it has failed only because other nodes are down */
};

struct findings {
        int32_t broker; /* -1: unknown */
        int64_t checked_real_ms;
        int n;
        struct finding items[FINDINGS_MAX];
};

const char *finding_result_name(enum finding_result result);
/* Adds a check, or replaces the one of that name unless its result is worse. @fix may be empty only if there
 * is nothing to fix. */
void findings_add(struct findings *f, const char *name, enum finding_result result, const char *fix,
                  const char *format, ...) printf_like(5, 6);
int findings_count(const struct findings *f, enum finding_result result);
bool findings_are_protected(const struct findings *f);
/* Whether checks have failed, and all of them because of an outage. */
bool findings_blame_outage(const struct findings *f);

/* The document of `stepdown doctor --json` and of /protection. NULL: out of memory. */
json_t *findings_to_json(const struct findings *f);
/* Adds the "findings" of such a document, or of DRIVER_EXAMINE. -EBADMSG if any is malformed or there are
 * none. */
int findings_merge(struct findings *f, const json_t *document) must_check;
