/* This broker's copy of the ACLs, SCRAM credentials and quotas. A thread of its own follows the mirror and
 * serves the APIs that change them; during an outage the last copy stays in force. Any thread. */
#pragma once

#include "auth/acl.h"
#include "auth/scram.h"
#include "mirror/mirror.h"
#include "security/quota.h"
#include "zk/zk.h"

struct security_store;

struct security_options {
        bool authorizes, allow_if_no_acl, needs_users;
        const struct scram_account *own_account; /* borrowed */
};

int security_store_new(struct zk *z, struct mirror *m, const struct security_options *o,
                       struct security_store **ret) must_check;
/* Before zk_free(), once nothing is submitted any more. Completes the pending requests. */
void security_store_stop(struct security_store *s);
struct security_store *security_store_free(struct security_store *s); /* after zk_free() */
void security_store_on_connected(struct security_store *s);
/* Until this is true nobody can be authenticated or authorized. */
bool security_store_is_ready(struct security_store *s);

int32_t security_store_allowed(struct security_store *s, const struct acl_identity *who,
                               enum acl_resource type, struct wire_str name);
bool security_store_allows_some_write(struct security_store *s, const struct acl_identity *who);
uint32_t security_store_acl_version(struct security_store *s);
uint32_t security_store_users_version(struct security_store *s); /* takes no lock; 0 before the first load */
bool security_store_is_own_account(struct security_store *s, const char *user, enum sasl_mechanism m);
/* Whether the credential was deleted after that version, even if it has been created again. */
bool security_store_has_deleted(struct security_store *s, const char *user, enum sasl_mechanism m,
                                uint32_t since_version);
bool security_store_find_scram(void *store, const char *user, enum sasl_mechanism m,
                               struct scram_credential *ret);

bool security_store_has_quotas(struct security_store *s); /* takes no lock */
struct quota_verdict security_store_charge(struct security_store *s, const struct quota_client *c,
                                           size_t bytes);

struct security_request { /* of the ACL, SCRAM credential or quota APIs */
        int16_t key;
        const void *body;
        void *response;                                     /* with its defaults */
        void (*done)(const void *response, void *userdata); /* once; NULL: out of memory */
        bool (*is_permitted)(void *userdata); /* asked again when its turn comes; NULL: always */
        void *userdata;
        struct security_store *store;
        struct loop_task task;
};

void security_store_submit(struct security_request *q);

struct security_confirmation {
        void (*done)(int r,
                     void *userdata); /* once, on the store's thread; r < 0: the copy may be outdated */
        void *userdata;
        int64_t deadline_ms;
        struct list link;
};

/* Puts into force every change that ZooKeeper had stored before this call, also amid a batch. */
void security_store_confirm(struct security_store *s, struct security_confirmation *c);
