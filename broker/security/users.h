/* SCRAM credentials in Kafka's /config/users, and the APIs that manage them. The calls block on ZooKeeper. */
#pragma once

#include <jansson.h>

#include "auth/scram.h"
#include "security/records.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/describe_user_scram_credentials.h"

#define USERS_PER_REQUEST_MAX 1000

/* An object from user name to that user's settings, or to null. The caller releases it, also after an error.
 */
int users_load(struct records_source from, json_t **ret) must_check;
bool users_find(const json_t *users, struct wire_str name, enum sasl_mechanism m,
                struct scram_credential *ret);
void users_decode_name(char *znode_name); /* in place */
/* Percent-encodes as Kafka does, into at most 3 * name.len + 1 bytes. Returns the end of the text. */
char *users_encode_name(struct wire_str name, char *out);

/* Whether a user's credential is gone, or may have been gone between two loads of its settings. That is so if
 * it has changed and the znode has had more writes than the new values explain. A new password alone is no
 * deletion. */
bool users_may_have_deleted(json_t *before, json_t *now, enum sasl_mechanism m);

/* These report failures in the response and return only -ENOMEM. @error: why @users is not current. */
int users_describe(json_t *users, int error, const struct describe_user_scram_credentials_request *req,
                   struct arena *a, struct describe_user_scram_credentials_response *res) must_check;
/* It rejects a change after which @own, which may be NULL, could not log in. */
int users_alter(struct zk_admin *z, struct between_writes keep_up, const struct scram_account *own,
                const struct alter_user_scram_credentials_request *req, struct arena *a,
                struct alter_user_scram_credentials_response *res) must_check;
/* One result with @error for each distinct user of @req. */
int users_list_results(const struct alter_user_scram_credentials_request *req, int16_t error, struct arena *a,
                       struct alter_user_scram_credentials_response *res) must_check;
