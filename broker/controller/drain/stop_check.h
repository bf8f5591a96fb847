/* What stopping a broker would mean (D4, D10), over the partitions in the controller's memory. Controller
 * thread; a check changes nothing. Internal to controller/. */
#pragma once

#include "controller/drain/drains.h"
#include "controller/model/stop_check_core.h"

/* Judge every partition that @b and its neighbours on @host have. Up to @max partitions a risk are listed, in
 * no order; lists and all they refer to live in @a and in the context: use them before anything changes. 0:
 * counts only. -ENOMEM. */
int stop_check_broker(const struct controller *c, const struct ctx_broker *b, const struct host_stop *host,
                      size_t max, struct arena *a, struct stop_check *ret) must_check;
/* The same for known brokers that stop together. */
int stop_check_group(const struct controller *c, const int32_t *group, int32_t n_group, size_t max,
                     struct arena *a, struct stop_check *ret) must_check;
/* A request to stop the known broker has had the check @sum. Updates `has_waited` of its replicas. */
void stop_check_note_waits(struct controller *c, int32_t broker_id, const struct stop_check *sum);
/* The topics that are unavailable or unwritable once @b has stopped, sorted by name; same lifetime as above.
 * NULL: out of memory. */
const struct stopped_topic *stop_check_topics(const struct controller *c, const struct ctx_broker *b,
                                              struct arena *a, size_t *ret_n);
/* The facts for slot_may_share() about the live broker @b, whose check is @sum. */
struct slot_sharing stop_check_sharing(const struct controller *c, const struct ctx_broker *b,
                                       const struct stop_check *sum);
/* The facts on which @b's request for the slot @s would be decided. *ret_beside, unless NULL: it need not
 * wait for holders. */
struct stop_facts stop_check_facts(const struct controller *c, const struct ctx_broker *b,
                                   const struct host_stop *host, const struct znode_slot *s,
                                   const struct stop_check *sum, bool whole_rack, bool *ret_beside);
