/* Regular expressions from clients, in RE2's syntax, matched against whole names. One thread uses each. */
#pragma once

#include "wire/types.h"

struct regex;

/* -EINVAL: invalid or too long; -ENOMEM. */
int regex_new(struct wire_str pattern, struct regex **ret) must_check;
struct regex *regex_free(struct regex *re);
DEFINE_FREEP(struct regex, regex_free)
/* 1 or 0. -EINVAL: too expensive to evaluate. */
int regex_matches(struct regex *re, struct wire_str name) must_check;
