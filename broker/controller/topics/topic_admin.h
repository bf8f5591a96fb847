/* The state of topic administration (creation, deletion, configuration, elections, reassignments), and the
 * functions through which controller.c drives it. Controller thread only. The engine and drain/ do not
 * include this header. */
#pragma once

#include "controller/engine/controller_internal.h"
#include "controller/topics/roster.h"
#include "controller/topics/throttles.h"

/* A znode by which a tool asks for something: read when it appears, deleted when it has been done. */
struct tool_znode {
        bool reading, again, writing;
        bool pending; /* @list is what it asks for */
        int32_t version;
        struct znode_partition_list list;
};

struct topic_admin {
        struct list creations; /* create_request */
        struct list deletions; /* delete_request */
        int n_waiting;         /* requests of all kinds, and how many partitions those that create want */
        int64_t partitions_waiting;
        struct map *claimed;   /* topic_name_fold() of a name that is being written -> its create_item */
        struct list elections; /* elect_request */
        struct list growths;   /* grow_request */
        struct list moves;     /* reassign_request */
        struct list configs;   /* config_request */
        uint64_t moves_pass;
        struct tool_znode elections_znode, moves_znode;
        struct loop_timer *rebalance;
        struct roster_store roster;
        struct throttle_store throttles;
        int64_t next_growth_ms; /* loop clock */
};

/* --- topics.c, deletion.c --- */
void topics_progress(struct controller *c);
void topics_forget(struct controller *c);
void deletion_begin(struct controller *c, struct ctx_topic *t);
void deletion_resume(struct controller *c, struct ctx_broker *b); /* its broker is back */
void deletion_progress(struct controller *c);
void deletion_on_assigned(struct controller *c, struct ctx_topic *t); /* it has got replicas meanwhile */
void deletion_forget(struct controller *c);
void deletion_forget_topic(struct controller *c,
                           struct ctx_topic *t); /* out of memory, answered where waited for */
void deletion_on_stopped(struct controller *c, struct ctx_partition *p, struct ctx_slot *s, int16_t error);

/* --- tool_znode.c --- */
void tool_znode_forget(struct tool_znode *z);
/* Look at the znode at @path; @take gets what it asks for, in z->list. Garbage is said and deleted
 * (KAFKA-990). */
void tool_znode_read(struct controller *c, enum ctl_watch_kind kind);
/* z->list is what is left to be done: write it, or delete the node when there is nothing. */
void tool_znode_write(struct controller *c, enum ctl_watch_kind kind);

/* --- elections.c, rebalance.c --- */
void elections_on_znode(struct controller *c);
void elections_take_znode(struct controller *c);
void elections_progress(struct controller *c);
void elections_forget(struct controller *c);
int rebalance_init(struct controller *c) must_check;
void rebalance_start(struct controller *c);

/* --- partitions.c --- */
void growths_progress(struct controller *c);
void growths_forget(struct controller *c);

/* --- replica_growth.c --- */
void replica_growth_tick(struct controller *c);

/* --- reassign.c, reassign_api.c --- */
void reassign_on_znode(struct controller *c);
void reassign_take_znode(struct controller *c);
void reassign_load(struct controller *c); /* the topics have been read */
void reassign_progress(struct controller *c);
void reassign_answer(struct controller *c); /* requests that wait */
void reassign_forget(struct controller *c);
void reassign_on_deleted(struct controller *c, struct ctx_partition *p, struct ctx_slot *s, int16_t error);
/* Make @ids the target of @p (empty: what it was before). A Kafka error and its sentence. */
int16_t reassign_want(struct controller *c, struct ctx_partition *p, const int32_t *ids, int32_t n,
                      char error[256]);

/* --- configs.c --- */
void configs_forget(struct controller *c);
/* The setting @name of @scope as it is where nothing is set; false: there is none. */
bool config_setting_find(const struct controller *c, enum config_scope scope, const char *name,
                         struct config_setting *ret);
