/* A broker's copy of the znodes that hold settings, assignments, users, quotas and ACLs. Pure.
 *
 * Reads are numbered by a logical clock, in the order in which ZooKeeper served them. A node had its value
 * from the read `since` to the read `seen`, so nodes whose intervals overlap were in force together.
 *
 * The settings of topics and brokers are *guarded*: they keep their last valid value, and one that
 * is deleted is *missing*, which never means the defaults. */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "zk/zk_admin.h"
#include "zk/znode.h"

/* Begins the text that replaces a missing znode. The last value follows. No release can parse the whole. */
#define MIRROR_MISSING_PREFIX "DELETED, was: "

#define MIRROR_N_SCOPES 5
#define MIRROR_JOURNAL  1024 /* changes; a consumer that is further behind compares everything */

/* Bits of a set. */
enum mirror_scope {
        MIRROR_TOPICS = 1 << 0, /* assignments and settings */
        MIRROR_BROKERS = 1 << 1,
        MIRROR_CLIENTS = 1 << 2, /* credentials and quotas */
        MIRROR_ACLS = 1 << 3,
        MIRROR_MARKS = 1 << 4, /* watched but not copied: deletion requests and recoveries */
        MIRROR_ALL = (1 << 5) - 1,
};

struct mirror_node {
        struct list sibling, children;
        /* The children that a sync must visit: folders, and all that may be stale or have no value. Only the
         * thread that changes the copy may use these. */
        struct list unsettled_sibling, unsettled;
        struct mirror_node *parent; /* NULL for a root */
        struct zk_value value;      /* `r`: 0, -ENOENT, -EPERM, or -EAGAIN before the first read */
        char *last_valid;           /* of a guarded znode that has existed; "" if it never was valid */
        uint64_t since, seen;
        uint64_t listing; /* the last of its folder that had it */
        enum mirror_scope scope;
        int depth; /* how many levels below it are copied */
        bool is_stale, needs_listing;
        bool awaits_repair; /* it is guarded, and malformed or denied */
        char path[];
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `var` is a name that the macro declares. */
#define mirror_for_each(var, siblings)                                                                       \
        for (struct mirror_node *var = list_entry((siblings)->next, struct mirror_node, sibling);            \
             &var->sibling != (siblings); var = list_entry(var->sibling.next, struct mirror_node, sibling))
#define mirror_for_each_unsettled(var, list)                                                                 \
        for (struct mirror_node *var = list_entry((list)->next, struct mirror_node, unsettled_sibling);      \
             &var->unsettled_sibling != (list);                                                              \
             var = list_entry(var->unsettled_sibling.next, struct mirror_node, unsettled_sibling))
/* NOLINTEND(bugprone-macro-parentheses) */

struct mirror_core {
        struct map *nodes;                                    /* by path */
        struct list roots;                                    /* linked by `unsettled_sibling` */
        struct mirror_node *assignments, *settings, *brokers; /* three of the roots */
        struct mirror_node *defaults[3]; /* of the cluster, of this broker, and the remembered ones */
        uint64_t clock, listings, lost[MIRROR_N_SCOPES];
        uint64_t denial_changed; /* the clock when a read was last denied, or permitted again */
        bool has_broken;  /* a node has been found to await a repair since mirror_core_forget_broken() */
        unsigned changed; /* the scopes in which a value has changed; the caller resets it */
        struct mirror_change {
                uint64_t clock;
                char *path;
        } journal[MIRROR_JOURNAL]; /* a ring */
        uint64_t n_changes;
        uint64_t journal_since; /* the clock after which it lacks no change */
};

/* Here and below, the only error is -ENOMEM, and the call can be repeated. */
int mirror_core_init(struct mirror_core *c, int32_t broker) must_check;
void mirror_core_done(struct mirror_core *c);
const char *mirror_node_name(const struct mirror_node *n);
struct mirror_node *mirror_core_find(const struct mirror_core *c, const struct mirror_node *parent,
                                     const char *name);
/* Finds or adds it. NULL without memory. */
struct mirror_node *mirror_core_child(struct mirror_core *c, struct mirror_node *parent, const char *name)
        must_check;

/* An earlier process has read @text there. Ignored unless @path is guarded. */
int mirror_core_recall(struct mirror_core *c, const char *path, const char *text) must_check;
/* Makes @path and its ancestors stale. Returns their scope, or 0 if @path is not copied. */
unsigned mirror_core_forget(struct mirror_core *c, const char *path);
void mirror_core_forget_all(struct mirror_core *c, unsigned scopes);

/* Makes the znodes stale that await a repair, which zkCli.sh makes without a notification. */
void mirror_core_forget_broken(struct mirror_core *c);

/* The result of the next read. A quorum must have confirmed it if mirror_core_needs_proof(). */
int mirror_core_store(struct mirror_core *c, struct mirror_node *n, const struct zk_value *v) must_check;
bool mirror_core_needs_proof(const struct mirror_core *c, const struct mirror_node *n,
                             const struct zk_value *v);
/* The children of @folder, no older than its value. New ones are stale. */
int mirror_core_store_listing(struct mirror_core *c, struct mirror_node *folder, char *const *names, size_t n)
        must_check;
/* Frees the nodes of deleted znodes. Only this call invalidates pointers. Call it after listing @scopes. */
void mirror_core_sweep(struct mirror_core *c, unsigned scopes);

/* Whether @path is guarded and has existed, so that its absence would not mean the defaults. */
bool mirror_core_remembers(const struct mirror_core *c, const char *path);
bool mirror_node_is_missing(const struct mirror_node *n);
bool mirror_core_has_topic(const struct mirror_core *c, const char *topic);
/* Whether a znode of @scope has been deleted or denied after the clock @since. */
bool mirror_core_has_lost(const struct mirror_core *c, enum mirror_scope scope, uint64_t since);
/* Whether mirror_core_change() has every change after the clock @since. Never for 0. */
bool mirror_core_recalls(const struct mirror_core *c, uint64_t since);
/* The path of the @i-th latest node that has changed or was freed after the clock @since; NULL: no more. */
const char *mirror_core_change(const struct mirror_core *c, uint64_t since, size_t i);
/* The children of a folder that have changed after the clock @since or have children, or all for 0. Their
 * values are borrowed. -EPERM if the folder or any child is denied. */
int mirror_core_list(const struct mirror_core *c, const char *path, uint64_t since, struct arena *a,
                     char ***ret_names, struct zk_value **ret_values, size_t *ret_n) must_check;
