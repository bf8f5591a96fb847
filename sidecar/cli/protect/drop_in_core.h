/* Where `stepdown protect` puts its files, and the text of those for systemd. Pure. */
#pragma once

#include <jansson.h>

#include "base/buf.h"

#define PROTECT_RECORDS     "/var/lib/stepdown"
#define PROTECT_NEEDRESTART "/etc/needrestart/conf.d/"
#define PROTECT_NAME_SIZE   128
#define PROTECT_PATH_SIZE   256

struct protect_names {
        char unit[PROTECT_NAME_SIZE];         /* "kafka.service" */
        char sidecar[PROTECT_NAME_SIZE + 32]; /* its sidecar's unit */
        bool instance;                        /* another unit has the host's default sidecar */
        char config[PROTECT_PATH_SIZE], client[PROTECT_PATH_SIZE];
        char unit_drop_in[PROTECT_PATH_SIZE], sidecar_drop_in[PROTECT_PATH_SIZE],
                generator[PROTECT_PATH_SIZE];
        char needrestart[PROTECT_PATH_SIZE];
        char record_dir[PROTECT_PATH_SIZE], record[PROTECT_PATH_SIZE];
        char socket[PROTECT_PATH_SIZE], state_dir[PROTECT_PATH_SIZE]; /* of an instance */
};

/* @unit may lack ".service". -EINVAL: it is too long, or has characters that would need escaping. */
int protect_names_init(const char *unit, bool instance, struct protect_names *ret) must_check;
/* Whether two names, with or without ".service", are the same. */
bool protect_same_unit(const char *a, const char *b);
/* Whether the default sidecar.yaml, which sets @settings, is or may become that of @unit. */
bool protect_owns_default(const json_t *settings, const char *unit);

struct drop_in_source {
        const struct protect_names *names;
        const json_t *unit;      /* from unit_load() */
        const json_t *on_disk;   /* from unit_files_find(), as the generator sees the unit */
        const json_t *processes; /* from host_processes() */
        const json_t *node;      /* the unit's own, described as in host/model_core.h */
        const char *bindir, *libexecdir;
};

/* -ENOMEM. */
int drop_in_for_unit(const struct drop_in_source *from, struct buf *out) must_check;
int drop_in_for_sidecar(const char *user, const char *group, const struct drop_in_source *from,
                        struct buf *out) must_check;
/* A script that runs the generator of an installation whose own link systemd does not find. */
int drop_in_generator(const char *libexecdir, struct buf *out) must_check;
/* A rule that keeps needrestart from restarting the unit, for an installation without the packaged rule. */
int drop_in_needrestart(const struct protect_names *names, struct buf *out) must_check;

/* Whether `stepdown protect` has written the drop-in of @unit. */
bool drop_in_is_protects(const json_t *unit);
