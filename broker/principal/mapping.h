/* ssl.principal.mapping.rules: a comma-separated list of DEFAULT and RULE:PATTERN/REPLACEMENT/[L|U]. The
 * first rule whose pattern matches a certificate's whole subject gives the user name. Immutable; any thread.
 */
#pragma once

#include "base/buf.h"
#include "base/reason.h"

struct principal_mapping;

/* -EINVAL with a reason. */
int principal_mapping_new(const char *rules, struct principal_mapping **ret, struct reason *why) must_check;
struct principal_mapping *principal_mapping_free(struct principal_mapping *m);
DEFINE_FREEP(struct principal_mapping, principal_mapping_free)

/* The caller frees *ret_user. -ENOENT: no rule matches. -EINVAL: a pattern cannot be evaluated, because the
 * subject is not UTF-8, needs too much backtracking, or could get another result in Java. -EMSGSIZE: the name
 * exceeds 64 KiB. -ENOMEM. */
int principal_mapping_apply(const struct principal_mapping *m, const char *subject, char **ret_user)
        must_check;
