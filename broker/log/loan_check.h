/* Verifying batches that are about to be sent straight from their file.
 *
 * The check reads them through a mapping. A read() would cost a copy, and would count as a second use of each
 * page, so that a replay would evict the pages of other clients. The first call installs a handler for
 * SIGBUS, which the kernel raises if a mapped page cannot be read. Any thread. */
#pragma once

#include "log/segment.h"

/* Whether the bytes of @loan are whole batches with records, with the right CRCs and without a gap, of which
 * the first holds loan->offset. false also if they could not be examined, so it does not prove damage. It
 * waits for pages that are not cached. */
bool loan_is_intact(const struct segment_loan *loan) must_check;
