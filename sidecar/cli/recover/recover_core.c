#include "cli/recover/recover_core.h"

#include <errno.h>
#include <inttypes.h>

#include "base/compare.h"
#include "base/json_get.h"
#include "controller/model/stop_check_core.h"
#include "wire/internal_topics.h"
#include "zk/znode.h"

#define PARTITIONS_MAX 50000 /* more do not fit into a topic's znode */
#define NO_SETTINGS    "{\"version\":1,\"config\":{}}"
#define NO_ACLS        "{\"version\":1,\"acls\":[]}"
#define KEEPING_SETTINGS(policy)                                                                             \
        "{\"version\":1,\"config\":{\"cleanup.policy\":\"" policy "\",\"retention.ms\":\"-1\","              \
        "\"retention.bytes\":\"-1\",\"unclean.leader.election.enable\":\"false\"}}"
#define DENY_ALL                                                                                             \
        "{\"version\":1,\"acls\":[{\"principal\":\"User:*\",\"permissionType\":\"Deny\","                    \
        "\"operation\":\"All\",\"host\":\"*\"}]}"

struct planner {
        const struct recover_input *in;
        struct recover_plan *plan;
        int32_t unseen[ZNODE_MAX_REPLICAS], n_unseen; /* brokers that have replicas, but were not given */
        bool failed;                                  /* out of memory */
};

void recover_plan_done(struct recover_plan *p)
{
        json_decref(p->znodes);
        json_decref(p->deleting);
        json_decref(p->notices);
        *p = (struct recover_plan){0};
}

static printf_like(2, 3) void notice(struct planner *p, const char *format, ...)
{
        va_list args;

        va_start(args, format);
        p->failed |= json_array_append_new(p->plan->notices, json_vsprintf(format, args)) < 0;
        va_end(args);
}

static void set(struct planner *p, const char *path, const char *data)
{
        p->failed |= json_object_set_new(p->plan->znodes, path, json_string(data)) < 0;
}

static const char *name_of(const char *path)
{
        return strrchr(path, '/') + 1;
}

/* --- the backups --- */

/* Without an ACL, allow.everyone.if.no.acl.found would open a resource to all users. */
static void deny_all(struct planner *p)
{
        static const char *const resources[] = {"/kafka-acl/Topic/*", "/kafka-acl/Group/*",
                                                "/kafka-acl/TransactionalId/*",
                                                "/kafka-acl/Cluster/kafka-cluster"};

        for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
                set(p, resources[i], DENY_ALL);
        notice(p, "The ACLs are unknown, so an authorizer admits only super.users. Add the ACLs again, and "
                  "then remove the four that deny User:*.");
}

static bool is_under_unreadable(json_t *znodes, const char *path)
{
        for (const char *slash = path; (slash = strchr(slash + 1, '/'));)
                if (json_is_null(json_object_getn(znodes, path, (size_t)(slash - path))))
                        return true;
        return false;
}

/* For a znode that ZooKeeper has and the newer backup lacks. */
static void undo_return(struct planner *p, const char *path)
{
        enum backup_kind kind = backup_kind_of(path);

        if (kind == BACKUP_TOPIC)
                notice(p,
                       "Topic %s was deleted after ZooKeeper's backup. It stays until you delete it again.",
                       name_of(path));
        else if (kind != BACKUP_TOPIC_CONFIG)
                set(p, path, kind == BACKUP_ACL ? NO_ACLS : NO_SETTINGS);
}

static void apply_backup(struct planner *p)
{
        bool lacks_acls = false;
        const char *path;
        json_t *data;

        json_object_foreach(p->in->present, path, data)
        {
                if (!json_object_get(p->in->backup, path) && !is_under_unreadable(p->in->backup, path))
                        undo_return(p, path);
        }
        json_object_foreach(p->in->backup, path, data)
        {
                if (json_is_string(data)) {
                        set(p, path, json_string_value(data));
                        continue;
                }
                notice(p, "The broker could not read %s, so it is not recovered.", path);
                lacks_acls |= backup_kind_of(path) == BACKUP_ACL;
        }
        if (lacks_acls)
                deny_all(p);
}

static void do_without_backup(struct planner *p)
{
        if (!p->in->zookeeper_is_empty) {
                notice(p,
                       "No directory has a backup, so settings, users and ACLs stay as in ZooKeeper. Repeat "
                       "any later change, above all a longer retention, before you start the brokers.");
                return;
        }
        notice(p, "No directory has a backup, so users, quotas and the brokers' dynamic settings are lost.");
        deny_all(p);
}

/* The backups do not record the znodes' own ACLs, so only the operator knows whether this opens access. */
static void note_open_znodes(struct planner *p)
{
        const char *path;
        json_t *data;

        json_object_foreach(p->plan->znodes, path, data)
        {
                bool is_user = strncmp(path, ZNODE_USERS "/", strlen(ZNODE_USERS "/")) == 0;
                bool is_new = !json_object_get(p->in->present, path);

                p->plan->creates_access_rules |= is_new && (is_user || backup_kind_of(path) == BACKUP_ACL);
        }
}

/* --- assignments --- */

static void decode_topic(struct planner *p, const char *path, struct znode_topic *ret)
{
        const char *text = json_get_text(p->plan->znodes, path);

        p->failed |= znode_topic_decode(text, strlen(text), ret) == -ENOMEM;
}

static void encode_topic(struct planner *p, const char *path, const struct znode_topic *t)
{
        cleanup_with(buf_donep) struct buf text = {0};

        set(p, path, znode_topic_encode(t, &text) < 0 ? NULL : buf_cstr(&text));
}

static void note_broker(struct planner *p, int32_t id)
{
        if (ids_contain(p->in->brokers, p->in->n_brokers, id) || ids_contain(p->unseen, p->n_unseen, id) ||
            p->n_unseen == ZNODE_MAX_REPLICAS)
                return;
        p->unseen[p->n_unseen++] = id;
        notice(p,
               "No log directory of broker %" PRId32
               " was given. Its partitions wait until it starts, with an empty disk if need be.",
               id);
}

/* The recovered ISR has all replicas, so the controller could take a reassignment for complete and delete the
 * only full copies. A record of a removal goes too: the disaster may have taken the copies that replaced
 * that replica. */
static void review_topic(struct planner *p, const char *path)
{
        cleanup_with(znode_topic_done) struct znode_topic t = {0};
        bool was_moving = false, had_removals = false;

        decode_topic(p, path, &t);
        for (size_t i = 0; i < t.n_partitions; i++) {
                struct znode_assignment *a = &t.partitions[i];

                was_moving |= a->n_adding > 0 || a->n_removing > 0;
                had_removals |= a->n_removed > 0;
                a->n_adding = a->n_removing = a->n_removed = 0;
                for (size_t k = 0; k < a->n_replicas; k++)
                        note_broker(p, a->replicas[k]);
        }
        if (was_moving || had_removals)
                encode_topic(p, path, &t);
        if (!was_moving)
                return;
        notice(p, "Topic %s was being reassigned, and keeps its old and its new replicas. Reassign it again.",
               name_of(path));
}

/* Returns whether @id is new. */
static bool add_replica(struct planner *p, struct znode_assignment *a, int32_t id)
{
        int32_t *grown;

        if (ids_contain(a->replicas, (int32_t)a->n_replicas, id) || a->n_replicas >= ZNODE_MAX_REPLICAS)
                return false;
        grown = reallocarray(a->replicas, a->n_replicas + 1, sizeof(*grown));
        p->failed |= !grown;
        if (grown) {
                a->replicas = grown;
                a->replicas[a->n_replicas++] = id;
        }
        return true;
}

/* Adds partitions without replicas until the topic has @n. */
static void grow_topic(struct planner *p, struct znode_topic *t, size_t n)
{
        struct znode_assignment *grown =
                n > t->n_partitions ? reallocarray(t->partitions, n, sizeof(*grown)) : t->partitions;

        p->failed |= !grown;
        t->partitions = grown ?: t->partitions;
        for (; grown && t->n_partitions < n; t->n_partitions++)
                grown[t->n_partitions] = (struct znode_assignment){.partition = (int32_t)t->n_partitions};
}

/* The ID of the replicas' majority. If the assignment @is_recent, one replica with its ID confirms it, and
 * replicas without records, which store no ID, count for it. */
static struct uuid choose_id(const struct uuid *assigned, bool is_recent, const struct found_replica *found,
                             size_t n)
{
        struct uuid leading = *assigned;
        int lead = 0;

        for (const struct found_replica *f = found; f < found + n; f++) {
                const struct uuid *id =
                        uuid_is_zero(&f->log.topic_id) && is_recent ? assigned : &f->log.topic_id;

                if (uuid_is_zero(id))
                        continue;
                if (uuid_equal(&f->log.topic_id, assigned) && is_recent)
                        return *assigned;
                if (lead == 0)
                        leading = *id;
                lead += uuid_equal(id, &leading) ? 1 : -1;
        }
        return leading;
}

/* Partitions are never removed, so a directory with the topic's ID proves those up to its own. */
static size_t count_proven_partitions(const struct znode_topic *t, const struct found_replica *found,
                                      size_t n)
{
        size_t count = t->n_partitions;

        for (const struct found_replica *f = found; f < found + n; f++)
                if (uuid_equal(&f->log.topic_id, &t->id) && f->log.partition < PARTITIONS_MAX)
                        count = MAX(count, (size_t)f->log.partition + 1);
        return count;
}

/* A broker stops a replica that is assigned to others, so every replica on a disk must be assigned. */
static bool add_found_replicas(struct planner *p, struct znode_topic *t, const struct found_replica *found,
                               size_t n)
{
        size_t n_known = t->n_partitions, n_proven = count_proven_partitions(t, found, n);
        bool is_backed_up = p->in->backup && n_known > 0 && !uuid_is_zero(&t->id);
        bool changed = false;

        for (const struct found_replica *f = found; f < found + n; f++) {
                bool is_foreign = !uuid_is_zero(&f->log.topic_id) && !uuid_equal(&f->log.topic_id, &t->id);

                if (is_foreign || f->log.partition >= PARTITIONS_MAX) {
                        notice(p,
                               "Directory %s-%" PRId32 " of broker %" PRId32
                               " does not belong to the present topic of that name, and "
                               "can keep its partition offline. Move it out of log.dirs.",
                               f->log.topic, f->log.partition, f->broker);
                        continue;
                }
                /* Without an ID it may be an earlier topic's, and another partition count would move keys. */
                if (is_backed_up && uuid_is_zero(&f->log.topic_id) && (size_t)f->log.partition >= n_proven) {
                        notice(p,
                               "Directory %s-%" PRId32 " of broker %" PRId32
                               " has no topic ID, and the backup has "
                               "no such partition. It is ignored.",
                               f->log.topic, f->log.partition, f->broker);
                        continue;
                }
                grow_topic(p, t, (size_t)f->log.partition + 1);
                if (!p->failed)
                        changed |= add_replica(p, &t->partitions[f->log.partition], f->broker);
        }
        for (size_t i = n_known; i < t->n_partitions; i++) {
                for (int32_t k = 0; k < p->n_unseen; k++)
                        (void)add_replica(p, &t->partitions[i], p->unseen[k]);
                if (t->partitions[i].n_replicas > 0)
                        continue;
                (void)add_replica(p, &t->partitions[i], found->broker);
                notice(p, "No replica of %s-%zu was found, so it starts empty, with one replica.",
                       found->log.topic, i);
        }
        return changed;
}

static void apply_disks(struct planner *p, const struct found_replica *found, size_t n)
{
        cleanup_with(znode_topic_done) struct znode_topic t = {0};
        char path[ZNODE_PATH_SIZE], config[ZNODE_PATH_SIZE];
        struct uuid id;

        znode_path_topic(found->log.topic, path);
        znode_path_topic_config(found->log.topic, config);
        decode_topic(p, path, &t);
        id = choose_id(&t.id, p->in->backup, found, n);
        /* The topic was created again, so the known settings are another topic's. */
        if (!uuid_is_zero(&t.id) && !uuid_equal(&id, &t.id)) {
                znode_topic_done(&t);
                t = (struct znode_topic){0};
                (void)json_object_del(p->plan->znodes, config);
        }
        t.id = id;
        if (!add_found_replicas(p, &t, found, n))
                return;
        encode_topic(p, path, &t);
        notice(p,
               "The assignment of topic %s includes replicas that only the disks show. Check it with "
               "stepdown topics describe.",
               found->log.topic);
}

static void report_leftover(struct planner *p, const struct found_replica *f)
{
        cleanup_with(znode_topic_done) struct znode_topic t = {0};
        char path[ZNODE_PATH_SIZE];
        bool is_in_the_way;

        znode_path_topic(f->log.topic, path);
        decode_topic(p, path, &t);
        /* The broker rejects a replica with another ID, and the election waits for all replicas. */
        is_in_the_way = !uuid_is_zero(&t.id) && !uuid_is_zero(&f->log.topic_id) &&
                        !uuid_equal(&t.id, &f->log.topic_id);
        notice(p,
               "Directory %s-%" PRId32 " of broker %" PRId32
               " is left over from a reassignment or a deleted topic. It is ignored.%s",
               f->log.topic, f->log.partition, f->broker,
               is_in_the_way ? " A new topic has its name, so move it away before you start that broker."
                             : "");
}

/* The brokers' default retention could delete the records as soon as they start. */
static void ensure_settings(struct planner *p, const char *topic_path)
{
        const char *topic = name_of(topic_path);
        bool is_internal = internal_topic_find(wire_str(topic)) != N_INTERNAL_TOPICS;
        char path[ZNODE_PATH_SIZE];

        znode_path_topic_config(topic, path);
        if (json_is_string(json_object_get(p->plan->znodes, path)))
                return;
        set(p, path, is_internal ? KEEPING_SETTINGS("compact") : KEEPING_SETTINGS("delete"));
        notice(p, "The settings of topic %s are unknown. No record expires until you set them again.", topic);
}

static void for_each_topic(struct planner *p, void (*fn)(struct planner *p, const char *path))
{
        json_auto_t *before = json_copy(p->plan->znodes);
        const char *path;
        json_t *data;

        p->failed |= !before;
        json_object_foreach(before, path, data)
        {
                if (backup_kind_of(path) == BACKUP_TOPIC && json_is_string(data))
                        fn(p, path);
        }
}

/* --- unfinished deletions --- */

static bool has_other_topic(const struct planner *p, const char *topic, const struct uuid *id)
{
        for (const struct found_replica *f = p->in->replicas; f < p->in->replicas + p->in->n_replicas; f++)
                if (!f->is_leftover && strcmp(f->log.topic, topic) == 0 && !uuid_is_zero(&f->log.topic_id) &&
                    !uuid_equal(&f->log.topic_id, id))
                        return true;
        return false;
}

static void resume_deletion(struct planner *p, const char *topic)
{
        cleanup_with(znode_topic_done) struct znode_topic t = {0};
        char path[ZNODE_PATH_SIZE];
        const char *text;

        znode_path_topic(topic, path);
        text = json_get_text(p->in->backup, path);
        if (znode_topic_decode(text, strlen(text), &t) < 0)
                return;
        /* The request names no ID, and would delete a successor that is too new for the backups. */
        if (has_other_topic(p, topic, &t.id)) {
                notice(p,
                       "Topic %s was being deleted, but a disk has another topic of that name. It stays "
                       "until "
                       "you delete it again.",
                       topic);
                return;
        }
        p->failed |= json_object_set_new(p->plan->deleting, topic, json_string("")) < 0;
        notice(p, "Topic %s was being deleted. The controller completes that.", topic);
}

static void resume_deletions(struct planner *p)
{
        const char *topic;
        json_t *unused;

        json_object_foreach(p->in->deleting, topic, unused)
        {
                resume_deletion(p, topic);
        }
}

/* --- the plan --- */

/* Leftovers come last. */
static int compare_replicas(const void *a, const void *b)
{
        const struct found_replica *x = a, *y = b;

        if (x->is_leftover != y->is_leftover)
                return x->is_leftover ? 1 : -1;
        return strcmp(x->log.topic, y->log.topic) ?: compare_int32(&x->broker, &y->broker);
}

static void apply_all_disks(struct planner *p)
{
        struct found_replica *all = p->in->replicas;
        size_t n = p->in->n_replicas;

        if (n > 0)
                qsort(all, n, sizeof(*all), compare_replicas);
        for (; n > 0 && all[n - 1].is_leftover; n--)
                report_leftover(p, &all[n - 1]);
        for (size_t first = 0, end = 0; first < n; first = end) {
                while (end < n && strcmp(all[end].log.topic, all[first].log.topic) == 0)
                        end++;
                apply_disks(p, all + first, end - first);
        }
}

int recover_plan_make(const struct recover_input *in, struct recover_plan *ret)
{
        struct planner p = {.in = in, .plan = ret};

        *ret = (struct recover_plan){json_copy(in->present), json_object(), json_array(), false};
        if (!ret->znodes || !ret->deleting || !ret->notices)
                return -ENOMEM;
        if (in->backup)
                apply_backup(&p);
        else
                do_without_backup(&p);
        for_each_topic(&p, review_topic);
        apply_all_disks(&p);
        resume_deletions(&p);
        for_each_topic(&p, ensure_settings);
        note_open_znodes(&p);
        return p.failed ? -ENOMEM : 0;
}
