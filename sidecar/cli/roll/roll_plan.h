/* What comes before a rolling restart: which brokers, where they run, in what order; and, as a dry run, what
 * would happen to each. Blocks; main thread. */
#pragma once

#include "base/buf.h"
#include "cli/roll/kube_api.h"
#include "cli/roll/roll_options.h"
#include "cli/roll/roll_record.h"
#include "drain/sidecar_config.h"

/* Reads the file of --hosts. CLI_OK, or an exit status after a line on stderr. */
int roll_plan_read_hosts(const char *path, struct buf *ret) must_check;
/* Look at the cluster and begin @record, whose options are set. CLI_OK, or an exit status after a line on
 * stderr that says what is in the way.
 * CLI_OK with record->roll.n 0: there is nothing to do. */
int roll_plan(const struct roll_options *o, const struct sidecar_config *config, struct roll_record *record)
        must_check;
/* Deletes the outdated pods that cannot start. -EIO and a sentence in @error. */
int roll_plan_delete_broken(const struct kube_target *t, const struct kube_set *set,
                            const struct kube_pods *pods, char error[400]) must_check;
/* Of a roll that is taken up again: read --hosts anew, or correct the phases by the pods. CLI_OK, or an exit
 * status as above. */
int roll_plan_resume(const struct roll_options *o, struct roll_record *record) must_check;
/* Print the order with each broker's forecast; changes nothing. CLI_OK: the first could go now;
 * CLI_INCOMPLETE: when others are in sync; CLI_RISK: it would do harm. */
int roll_plan_show(const struct roll_options *o, const struct sidecar_config *config,
                   struct roll_record *record);
