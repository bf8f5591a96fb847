/* The broker-wide settings that the cluster remembers, so that a file which lacks one weakens nothing. Pure.
 *
 * They are stored as text in ZNODE_REMEMBERED, in the format of a broker's dynamic settings. A broker's file
 * overrides them, and a dynamic setting overrides both and is never remembered. So each broker applies its
 * own explicit value, and a broker without one applies the cluster's. That is the value that keeps most among
 * those that the brokers apply, so it falls only when every file has the key. The cleanup policy has no such
 * order, so a broker keeps its own last one. The entries are:
 *
 *   KEY             the cluster's value; absent for the default
 *   ID              "": that broker has started
 *   ID/KEY          the value in that broker's file, or "default" if it lacks one and remembers nothing
 *   SYNONYM/VALUE   "": some file has had this, and another key that overrode it */
#pragma once

#include "config/config.h"
#include "wire/describe_configs.h"
#include "zk/znode.h"

/* The keys, which are those of config.c, without their synonyms. NULL after the last. */
const char *remembered_key(size_t i);
/* The value of @key that applies because the file lacks it, or NULL. It is borrowed from @stored. */
const char *remembered_value(const struct broker_config *file, const struct znode_config *stored,
                             const char *key);
/* The same for a key whose values are whole numbers, with the file's value or default in place of NULL. */
int64_t remembered_number(const struct broker_config *file, const struct znode_config *stored,
                          const char *key);
/* The authorizer is never applied in place of the file's, because it needs the file's super.users. */
bool remembered_lacks_authorizer(const struct broker_config *file, const struct znode_config *stored);
/* Whether this is a new broker with an authorizer, and the cluster's brokers have none. They would keep
 * allowing everything, because they cannot tell its start from the first restart of a roll that turns ACLs
 * on. */
bool remembered_joins_open_cluster(const struct broker_config *file, const struct znode_config *stored);

/* Between the peers and its own file: this broker may have run with the default of a key that it lacks, so
 * the others' shorter values must not replace that. -ENOMEM. */
int remembered_take_past(struct znode_config *stored, const struct broker_config *file) must_check;
/* Puts the file's explicit values into @stored. Returns whether that has changed anything, or -ENOMEM. */
int remembered_take_file(struct znode_config *stored, const struct broker_config *file) must_check;
/* Puts the explicit values of another broker's file into @stored, from its response with synonyms.
 * -ENOMEM. */
int remembered_take_peer(struct znode_config *stored, const struct describe_configs_response_result *peer)
        must_check;
