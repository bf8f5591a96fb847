/* The table of verbs. A new verb is a line here. */
#include "cli/common/verbs.h"

const struct cli_verb *const cli_verbs[] = {
        &cli_verb_protect,
        &cli_verb_doctor,
        &cli_verb_check,
        &cli_verb_cluster,
        &cli_verb_broker,
        &cli_verb_drains,
        &cli_verb_state_changes,
        &cli_verb_drain,
        &cli_verb_restart,
        &cli_verb_roll,
        &cli_verb_demote,
        &cli_verb_shutdown_broker,
        &cli_verb_preferred_election,
        &cli_verb_rebalance,
        &cli_verb_reassign,
        &cli_verb_decommission,
        &cli_verb_topics,
        &cli_verb_partitions,
        &cli_verb_configs,
        &cli_verb_groups,
        &cli_verb_credentials,
        &cli_verb_users,
        &cli_verb_acls,
        &cli_verb_apply,
        &cli_verb_produce,
        &cli_verb_consume,
        &cli_verb_unclean_election,
        &cli_verb_recover_metadata,
        &cli_verb_dev,
        &cli_verb_completion,
};
const size_t cli_n_verbs = ARRAY_SIZE(cli_verbs);

const struct cli_section cli_tasks[] = {
        {"protect", "protect a host"},           {"check", "inspect a cluster"},
        {"drain", "stop and restart brokers"},   {"preferred-election", "move leaders and replicas"},
        {"topics", "manage topics and clients"}, {"unclean-election", "recover from a failure"},
        {"dev", "set up a workstation"},         {0},
};
