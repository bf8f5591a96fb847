/* What `stepdown protect` will write or delete. Making a plan changes nothing. Errors come with a reason. */
#pragma once

#include "cli/protect/config_block_core.h"
#include "cli/protect/drop_in_core.h"
#include "cli/protect/kafka_host.h"

/* In the order of installation: the hook comes last, when all that it needs exists. */
enum plan_file_id {
        FILE_CLIENT,
        FILE_CONFIG,
        FILE_SIDECAR_DROP_IN,
        FILE_GENERATOR,
        FILE_NEEDRESTART,
        FILE_UNIT_DROP_IN,
        N_PLAN_FILES
};

struct plan_file {
        const char *path;
        struct buf text;  /* empty: the file must not exist */
        struct buf shown; /* @text without secrets; empty if there are none */
        mode_t mode;
        uid_t uid;
        gid_t gid;
};

struct plan {
        struct protect_names names;
        struct plan_file files[N_PLAN_FILES];
        struct config_block block;
        json_t *operators;          /* the settings outside the block */
        char first[HOST_PORT_SIZE]; /* the broker that leads a derived bootstrap.servers; or empty */
};

/* Chooses the sidecar of @unit and reads its configuration. As it is, this plan removes the protection. Fills
 * the zeroed @ret; release it with plan_done() either way. */
int plan_begin(const char *unit, struct plan *ret, struct reason *why) must_check;
void plan_done(struct plan *p);
/* Turns it into the plan that protects @host. @given: settings from the command line. */
int plan_protect(struct plan *p, const struct kafka_host *host, json_t *given, struct reason *why) must_check;
/* Connects to the cluster as @user with the planned settings, and adds its brokers to bootstrap.servers.
 * Returns an exit status, after a line on stderr unless it is CLI_OK. */
int plan_try(struct plan *p, const struct account *user) must_check;
/* broker.unit of the default configuration, in @out; false if it has none. */
bool plan_default_unit(char out[PROTECT_NAME_SIZE]);
