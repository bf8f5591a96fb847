/* What becomes of a drain after its end (D3): a broker that was drained and goes on running stays drained as
 * long as its lease of the cluster's slot is renewed, and somebody has to notice when it is not. The
 * daemon's; its loop's thread. */
#pragma once

#include "drain/drain_run.h"

struct drain_hold {       /* embed; zeroed; lives as long as the run */
        bool watching;    /* an ended drain is still the controller's */
        int64_t until_ms; /* clock_mono_ms(): the lease is renewed until then */
        int64_t epoch;
        char drain_id[DRAIN_TEXT_MAX];
        struct drain_run *run;
};

/* @s has ended just now, or had when the last sidecar wrote it down; @hold_ms: how long it is renewed from
 * its end on. */
void drain_hold_begin(struct drain_hold *h, const struct stop_status *s, int64_t hold_ms);
/* Another drain begins, or this one is undone. */
void drain_hold_end(struct drain_hold *h);
/* Now and then: renew, or only look. When the controller does not keep it any longer, the run is told. */
void drain_hold_tick(struct drain_hold *h, struct drain_run *run);

enum drain_hold_verdict { DRAIN_HOLD_KEPT, DRAIN_HOLD_OVER, DRAIN_HOLD_LOST };
/* What the controller's answer means for an ended drain of the incarnation @epoch. Pure. */
enum drain_hold_verdict drain_hold_judge(int64_t epoch, const struct drain_reply *a);
