/* Whether a stopping broker will start again. Only STOP_INTENT_STOP counts toward the detection of a cluster
 * shutdown. Any thread; no state. */
#pragma once

#include "base/util.h"

/* One stop causes several requests (a roll, ExecStop=, SIGTERM). The highest intent among them applies. */
enum stop_intent {
        STOP_INTENT_UNDECIDED = -1, /* a later request decides */
        STOP_INTENT_STOP,           /* also the intent of a request that states none */
        STOP_INTENT_RESTART,
};

/* Near a drain's deadline, the controller forces moves that lose records, unless the caller may decline the
 * stop. In a request and in ZooKeeper, the deadline of such a caller is written this much later, and readers
 * subtract it again. */
#define STOP_WITHDRAWAL_MS 60000

const char *stop_intent_name(enum stop_intent intent);
/* @name NULL means STOP_INTENT_STOP. -EINVAL for an unknown name. */
int stop_intent_parse(const char *name, enum stop_intent *ret) must_check;
/* For stored state: an unknown name comes from a newer version and must not cause a cluster shutdown. */
enum stop_intent stop_intent_or_undecided(const char *name);
