/* Offsets that were committed inside open transactions. They take effect with a commit marker, unless a later
 * record has the same key: the later record wins, as it does in compaction. Keys and values are kept encoded.
 *
 * Such an offset keeps its group in existence. After superseding or deleting one, call
 * group_free_if_unused(). */
#pragma once

#include "group/group.h"

void pending_add(struct shard *s, int64_t producer_id, struct wire_bytes key, struct wire_bytes value);
void pending_supersede(struct shard *s, struct wire_bytes key);
/* -EBADMSG: some committed record was malformed. */
int pending_end(struct shard *s, int64_t producer_id, bool commit);
bool pending_has(struct shard *s, struct wire_str group_id, struct wire_str topic, int32_t partition);
/* Writes tombstones for those of @group_id, or, if that is null, for those of the topics in @topics. */
void pending_delete(struct shard *s, struct wire_str group_id, const struct map *topics);
void pending_free(struct shard *s);
