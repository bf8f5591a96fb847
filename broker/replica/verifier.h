/* Reads every log in the background at a bounded rate, so that damage is found before the records are needed.
 * Reads record what they find (log/log_damage.h); repairer.h acts on it. */
#pragma once

#include "base/loop.h"

struct replica_manager;
struct verifier;

/* Runs on @loop, which must not be running yet. -ENOMEM. */
int verifier_new(struct replica_manager *m, struct loop *loop, struct verifier **ret) must_check;
/* On the loop's thread, once the manager has its damage options. */
void verifier_start(struct verifier *v);
struct verifier *verifier_free(struct verifier *v); /* after the loop has stopped; accepts NULL */
