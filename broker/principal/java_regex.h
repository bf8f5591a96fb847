/* Translates a pattern of java.util.regex into one for PCRE2 in UTF mode. The two dialects give the same text
 * different meanings, so only known constructs pass, and each is rewritten explicitly. Pure. */
#pragma once

#include "base/buf.h"
#include "base/reason.h"

/* A group's bit in a set of groups. Those from 63 on share one. */
#define JAVA_REGEX_GROUP(number) ((uint64_t)1 << MIN((int)(number), 63))

/* Callouts that precede the constructs whose result can differ from Java's only for certain subjects. */
enum { JAVA_REGEX_WORD_BOUNDARY = 1, JAVA_REGEX_LOOKBEHIND = 2 };

/* Appends the translation, which PCRE2 may still reject as malformed. *ret_unreliable: the groups in which
 * Java can leave text from a path that it abandoned. -EINVAL with a reason that continues "the pattern ...".
 */
int java_regex_translate(const char *pattern, size_t len, struct buf *out, uint64_t *ret_unreliable,
                         struct reason *why) must_check;
/* Whether the construct behind @callout agrees with every Java version at byte @at of @subject. */
bool java_regex_can_evaluate(unsigned callout, const char *subject, size_t at);
