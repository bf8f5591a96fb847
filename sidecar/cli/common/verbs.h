/* Every verb; verbs.c lists them in the order in which people see them. */
#pragma once

#include "cli/common/cli.h"

extern const struct cli_verb *const cli_verbs[];
extern const size_t cli_n_verbs;
extern const struct cli_section cli_tasks[]; /* divides cli_verbs */

extern const struct cli_verb cli_verb_protect;
extern const struct cli_verb cli_verb_doctor;
extern const struct cli_verb cli_verb_drain;
extern const struct cli_verb cli_verb_demote;
extern const struct cli_verb cli_verb_shutdown_broker;
extern const struct cli_verb cli_verb_preferred_election;
extern const struct cli_verb cli_verb_unclean_election;
extern const struct cli_verb cli_verb_recover_metadata;
extern const struct cli_verb cli_verb_topics;
extern const struct cli_verb cli_verb_partitions;
extern const struct cli_verb cli_verb_produce;
extern const struct cli_verb cli_verb_consume;
extern const struct cli_verb cli_verb_configs;
extern const struct cli_verb cli_verb_groups;
extern const struct cli_verb cli_verb_credentials;
extern const struct cli_verb cli_verb_users;
extern const struct cli_verb cli_verb_acls;
extern const struct cli_verb cli_verb_apply;
extern const struct cli_verb cli_verb_reassign;
extern const struct cli_verb cli_verb_rebalance;
extern const struct cli_verb cli_verb_decommission;
extern const struct cli_verb cli_verb_state_changes;
extern const struct cli_verb cli_verb_check;
extern const struct cli_verb cli_verb_broker;
extern const struct cli_verb cli_verb_drains;
extern const struct cli_verb cli_verb_restart, cli_verb_roll;
extern const struct cli_verb cli_verb_cluster;
extern const struct cli_verb cli_verb_dev;
extern const struct cli_verb cli_verb_completion;
