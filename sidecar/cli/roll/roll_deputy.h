/* What a roll needs the operator's rights for: its record and its commands on the hosts. Main thread.
 *
 * The roll may continue as Kafka's user. That user then decides when a command runs, but not which commands
 * exist, neither now nor after --resume. See cli/common/deputy.h. */
#pragma once

#include "cli/roll/roll_options.h"
#include "cli/roll/roll_record.h"
#include "drain/sidecar_config.h"

#define ROLL_VERDICT_DEFAULT "cat /var/lib/stepdown-broker/last-stop.json"
#define ROLL_REACH_COMMAND   "true"

/* A deputy sees these as they were before the change of user. */
struct roll_mandate {
        const struct roll_options *options;
        const struct sidecar_config *config; /* empty if another user can change its file */
        const struct roll_record *record;
        const char *state_file; /* NULL: there is none */
        int *lock_fd;
};

struct roll_kafka_commands {
        char text[4][300];
};

/* The systemd unit of the host's broker. */
const char *roll_unit_of(const struct sidecar_config *config);
/* Replaces the default commands in @o by those for Kafka's unit, which then point into @storage. */
void roll_use_kafka_unit(struct roll_options *o, const struct sidecar_config *config,
                         struct roll_kafka_commands *storage);

/* Before the configuration is read. @m must outlive the roll. */
void roll_deputy_appoint(struct roll_mandate *m);
/* Whether all commands in @o can run. */
bool roll_deputy_accepts(const struct roll_options *o);
/* Replaces the state file. -errno. */
int roll_deputy_save(const struct roll_record *record) must_check;
