/* Client quotas in Kafka's znodes: /config/users/U, /config/users/U/clients/C, /config/clients/C and
 * /config/ips/A. A name is percent-encoded, or is <default>. The calls that take a session block on
 * ZooKeeper. */
#pragma once

#include "security/quota.h"
#include "wire/alter_client_quotas.h"
#include "mirror/mirror_core.h"

/* Sets q->values, and returns how many are set. -EBADMSG: something is malformed; the valid values are set.
 */
int quota_decode(const struct zk_value *v, struct quota *q) must_check;
/* Puts the entities into @set whose znodes have changed after the clock @since. It logs malformed znodes. */
int quotas_load(const struct mirror_core *cache, uint64_t since, struct quota_set *set) must_check;
/* Applies the valid operations of @change, and keeps the znode's other settings. Errors: see record_error().
 */
int quota_store(struct zk_admin *z, const struct quota_entity *e,
                const struct alter_client_quotas_request_entry *change) must_check;
