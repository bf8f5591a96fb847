#include "mirror/mirror_core.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Assignments come first: a topic that has been listed then has its settings, which are created before it. */
static const struct {
        const char *path;
        enum mirror_scope scope;
        int depth;
} roots[] = {
        {ZNODE_TOPICS, MIRROR_TOPICS, 1},
        {ZNODE_CONFIG_TOPICS, MIRROR_TOPICS, 1},
        {ZNODE_CONFIG_BROKERS, MIRROR_BROKERS, 1},
        {ZNODE_USERS, MIRROR_CLIENTS, 3},
        {"/config/clients", MIRROR_CLIENTS, 1},
        {"/config/ips", MIRROR_CLIENTS, 1},
        {"/kafka-acl", MIRROR_ACLS, 2},
        {"/kafka-acl-extended", MIRROR_ACLS, 3},
};

static void unsettle(struct mirror_node *n)
{
        if (!list_linked(&n->unsettled_sibling))
                list_push_back(&n->parent->unsettled, &n->unsettled_sibling);
}

static void make_stale_if(struct mirror_node *n, bool condition)
{
        n->is_stale |= condition;
        if (condition)
                unsettle(n);
}

static struct mirror_node *add_node(struct mirror_core *c, struct mirror_node *parent, const char *path,
                                    enum mirror_scope scope, int depth)
{
        size_t size = strlen(path) + 1;
        cleanup_with(freep) struct mirror_node *n = malloc(sizeof(*n) + size);

        if (!n || map_put_str(c->nodes, path, n) < 0)
                return NULL;
        *n = (struct mirror_node){.parent = parent, .value.r = -EAGAIN, .scope = scope, .depth = depth};
        memcpy(n->path, path, size);
        list_init(&n->children);
        list_init(&n->unsettled);
        list_init(&n->sibling);
        if (parent)
                list_push_back(&parent->children, &n->sibling);
        list_push_back(parent ? &parent->unsettled : &c->roots, &n->unsettled_sibling);
        return TAKE_PTR(n);
}

static void note_change(struct mirror_core *c, const struct mirror_node *n, uint64_t clock)
{
        struct mirror_change *entry = &c->journal[c->n_changes++ % MIRROR_JOURNAL];

        c->journal_since = MAX(c->journal_since, entry->clock);
        free(entry->path);
        *entry = (struct mirror_change){clock, strdup(n->path)};
        if (!entry->path)
                c->journal_since = clock;
}

bool mirror_core_recalls(const struct mirror_core *c, uint64_t since)
{
        return since > 0 && since >= c->journal_since;
}

const char *mirror_core_change(const struct mirror_core *c, uint64_t since, size_t i)
{
        const struct mirror_change *entry = &c->journal[(c->n_changes - 1 - i) % MIRROR_JOURNAL];

        assert(mirror_core_recalls(c, since));
        return i < MIRROR_JOURNAL && entry->clock > since ? entry->path : NULL;
}

static void free_node(struct mirror_core *c, struct mirror_node *n)
{
        note_change(c, n, ++c->clock);
        list_for_each_safe (it, next, &n->children)
                free_node(c, list_entry(it, struct mirror_node, sibling));
        (void)map_remove_str(c->nodes, n->path);
        list_remove(&n->sibling);
        list_remove(&n->unsettled_sibling);
        free((char *)n->value.data);
        free(n->last_valid);
        free(n);
}

const char *mirror_node_name(const struct mirror_node *n)
{
        return strrchr(n->path, '/') + 1;
}

struct mirror_node *mirror_core_find(const struct mirror_core *c, const struct mirror_node *parent,
                                     const char *name)
{
        char path[ZNODE_PATH_SIZE];

        if (strlen(parent->path) + strlen(name) + 2 > sizeof(path))
                return NULL;
        stpcpy(stpcpy(stpcpy(path, parent->path), "/"), name);
        return map_get_str(c->nodes, path);
}

struct mirror_node *mirror_core_child(struct mirror_core *c, struct mirror_node *parent, const char *name)
{
        struct mirror_node *known = mirror_core_find(c, parent, name);
        cleanup_with(freep) char *path = known ? NULL : malloc(strlen(parent->path) + strlen(name) + 2);

        assert(parent->depth > 0);
        if (!path)
                return known;
        stpcpy(stpcpy(stpcpy(path, parent->path), "/"), name);
        return map_get_str(c->nodes, path) ?: add_node(c, parent, path, parent->scope, parent->depth - 1);
}

int mirror_core_init(struct mirror_core *c, int32_t broker)
{
        char name[12];

        *c = (struct mirror_core){.nodes = map_new()};
        list_init(&c->roots);
        for (size_t i = 0; i < ARRAY_SIZE(roots); i++)
                if (!c->nodes || !add_node(c, NULL, roots[i].path, roots[i].scope, roots[i].depth))
                        return -ENOMEM;
        c->assignments = map_get_str(c->nodes, ZNODE_TOPICS);
        c->settings = map_get_str(c->nodes, ZNODE_CONFIG_TOPICS);
        c->brokers = map_get_str(c->nodes, ZNODE_CONFIG_BROKERS);
        (void)snprintf(name, sizeof(name), "%d", broker);
        c->defaults[0] = mirror_core_child(c, c->brokers, ZNODE_DEFAULT_ENTITY);
        c->defaults[1] = mirror_core_child(c, c->brokers, name);
        c->defaults[2] = mirror_core_child(c, c->brokers, ZNODE_REMEMBERED_ENTITY);
        return c->defaults[0] && c->defaults[1] && c->defaults[2] ? 0 : -ENOMEM;
}

void mirror_core_done(struct mirror_core *c)
{
        list_for_each_safe (it, next, &c->roots)
                free_node(c, list_entry(it, struct mirror_node, unsettled_sibling));
        c->nodes = map_free(c->nodes);
        for (size_t i = 0; i < MIRROR_JOURNAL; i++)
                free(TAKE_PTR(c->journal[i].path));
}

/* --- guarded znodes --- */

static bool holds_defaults(const struct mirror_core *c, const struct mirror_node *n)
{
        return n == c->defaults[0] || n == c->defaults[1] || n == c->defaults[2];
}

static bool has_only_throttles(const struct znode_config *z)
{
        for (size_t i = 0; i < z->n; i++)
                if (!strstr(z->entries[i].key, ".throttled.rate"))
                        return false;
        return true;
}

static int remember(const struct mirror_core *c, struct mirror_node *n, const char *text)
{
        cleanup_with(znode_config_done) struct znode_config z = {0};
        bool is_mark = strncmp(text, MIRROR_MISSING_PREFIX, strlen(MIRROR_MISSING_PREFIX)) == 0;
        char *kept;
        int r;

        if (n->parent != c->settings && n->parent != c->brokers)
                return 0;
        if (is_mark)
                text += strlen(MIRROR_MISSING_PREFIX);
        r = znode_config_decode(text, strlen(text), &z);
        kept = r == -ENOMEM ? NULL : strdup(r == 0 ? text : n->last_valid ?: "");
        if (!kept)
                return -ENOMEM;
        free(n->last_valid);
        n->last_valid = kept;
        n->awaits_repair = is_mark || r < 0;
        /* A reassignment leaves such a znode behind, and no topic depends on it. */
        if (r == 0 && n->parent == c->brokers && has_only_throttles(&z))
                free(TAKE_PTR(n->last_valid));
        return 0;
}

int mirror_core_recall(struct mirror_core *c, const char *path, const char *text)
{
        const char *slash = strrchr(path, '/');
        struct mirror_node *parent = slash ? map_get(c->nodes, path, (size_t)(slash - path)) : NULL, *n;

        if (!parent || (parent != c->settings && parent != c->brokers))
                return 0;
        n = mirror_core_child(c, parent, slash + 1);
        return n ? remember(c, n, text) : -ENOMEM;
}

bool mirror_core_remembers(const struct mirror_core *c, const char *path)
{
        const struct mirror_node *n = map_get_str(c->nodes, path);

        return n && n->last_valid && (n->value.r < 0 || n->value.has_data);
}

bool mirror_node_is_missing(const struct mirror_node *n)
{
        return n->value.r == -ENOENT && n->last_valid;
}

bool mirror_core_has_topic(const struct mirror_core *c, const char *topic)
{
        const struct mirror_node *n = mirror_core_find(c, c->assignments, topic);

        return n && n->value.r != -ENOENT && n->value.r != -EAGAIN;
}

/* A ZooKeeper leader that has been replaced still responds to reads, and lacks the newest znodes. */
bool mirror_core_needs_proof(const struct mirror_core *c, const struct mirror_node *n,
                             const struct zk_value *v)
{
        return v->r == -ENOENT && (n->parent == c->settings || (holds_defaults(c, n) && n->seen == 0));
}

/* --- changes --- */

unsigned mirror_core_forget(struct mirror_core *c, const char *path)
{
        unsigned scope = 0;

        for (size_t len = 1; path[len - 1]; len++) {
                struct mirror_node *n = path[len] == '/' || !path[len] ? map_get(c->nodes, path, len) : NULL;

                if (!n)
                        continue;
                make_stale_if(n, true);
                scope = n->scope;
        }
        return scope;
}

void mirror_core_forget_all(struct mirror_core *c, unsigned scopes)
{
        map_for_each (struct mirror_node, n, c->nodes)
                make_stale_if(n, n->scope & scopes);
}

void mirror_core_forget_broken(struct mirror_core *c)
{
        c->has_broken = false;
        map_for_each (struct mirror_node, n, c->nodes)
                make_stale_if(n, n->awaits_repair);
}

static void note_loss(struct mirror_core *c, const struct mirror_node *n)
{
        c->lost[__builtin_ctz(n->scope)] = n->since;
}

bool mirror_core_has_lost(const struct mirror_core *c, enum mirror_scope scope, uint64_t since)
{
        return c->lost[__builtin_ctz(scope)] > since;
}

int mirror_core_store(struct mirror_core *c, struct mirror_node *n, const struct zk_value *v)
{
        bool is_new = v->r != n->value.r || v->mzxid != n->value.mzxid;
        char *data = (char *)n->value.data;

        assert(v->r == 0 || v->r == -ENOENT || v->r == -EPERM);
        if (is_new) {
                if ((v->r != -ENOENT && remember(c, n, v->data ?: "") < 0) || !(data = calloc(1, v->len + 1)))
                        return -ENOMEM;
                memcpy(data, v->data ?: "", v->len);
                free((char *)n->value.data);
                n->since = c->clock + 1;
                note_change(c, n, n->since);
                if (n->value.r == 0 && v->r < 0)
                        note_loss(c, n);
                if (n->value.r == -EPERM || v->r == -EPERM)
                        c->denial_changed = n->since;
                c->changed |= n->scope;
        }
        n->needs_listing |= n->depth > 0 && (is_new || v->cversion != n->value.cversion);
        n->value = *v;
        n->value.data = data;
        /* `create` without data means the defaults only where it replaces no settings. */
        n->value.has_data |= v->r == 0 && n->last_valid && n->last_valid[0];
        n->awaits_repair &= n->value.has_data || v->r == -EPERM;
        c->has_broken |= n->awaits_repair;
        n->seen = ++c->clock;
        n->is_stale = false;
        if (v->r < 0)
                unsettle(n);
        return 0;
}

int mirror_core_store_listing(struct mirror_core *c, struct mirror_node *folder, char *const *names, size_t n)
{
        const uint64_t listing = ++c->listings;
        const size_t name_at = strlen(folder->path) + 1;
        struct list *expected = folder->children.next;

        /* ZooKeeper lists a folder in nearly the same order each time. The children are kept in that order,
         * which saves looking them up, and leaves those that are not listed in front. */
        for (size_t i = 0; i < n; i++) {
                struct mirror_node *child = list_entry(expected, struct mirror_node, sibling);

                if (expected == &folder->children || strcmp(child->path + name_at, names[i]) != 0)
                        child = mirror_core_child(c, folder, names[i]);
                if (!child)
                        return -ENOMEM;
                if (child->sibling.next != &folder->children)
                        expected = child->sibling.next;
                list_remove(&child->sibling);
                list_push_back(&folder->children, &child->sibling);
                child->listing = listing;
                make_stale_if(child, child->value.r < 0);
        }
        mirror_for_each (child, &folder->children) {
                if (child->listing == listing)
                        break;
                if (child->value.r == -ENOENT)
                        continue;
                unsettle(child);
                /* A later read may have found it, so only another read can tell. */
                child->is_stale = child->seen > folder->seen;
                if (child->is_stale)
                        continue;
                free((char *)child->value.data);
                child->value = (struct zk_value){.r = -ENOENT};
                child->since = ++c->clock; /* after `seen`, because a listing is no proof */
                note_change(c, child, child->since);
                note_loss(c, child);
                c->changed |= child->scope;
        }
        folder->needs_listing = false;
        return 0;
}

/* Whether the absence of @n decides settings. */
static bool is_needed(const struct mirror_core *c, const struct mirror_node *n)
{
        if (n->parent != c->settings)
                return holds_defaults(c, n) || mirror_node_is_missing(n);
        return c->assignments->value.r == -EPERM || mirror_core_has_topic(c, mirror_node_name(n));
}

static void sweep(struct mirror_core *c, struct mirror_node *folder)
{
        list_for_each_safe (it, next, &folder->unsettled) {
                struct mirror_node *n = list_entry(it, struct mirror_node, unsettled_sibling);

                if (n->value.r == 0 && n->depth == 0 && !n->is_stale)
                        list_remove(&n->unsettled_sibling);
                else if (n->value.r != -ENOENT)
                        sweep(c, n);
                else if (!is_needed(c, n))
                        free_node(c, n);
        }
}

void mirror_core_sweep(struct mirror_core *c, unsigned scopes)
{
        mirror_for_each_unsettled (root, &c->roots)
                if (root->scope & scopes)
                        sweep(c, root);
}

static bool is_listed(const struct mirror_node *n, uint64_t since)
{
        return n->value.r != -ENOENT && n->value.r != -EAGAIN &&
               (n->since > since || n->value.r < 0 || n->value.n_children > 0);
}

int mirror_core_list(const struct mirror_core *c, const char *path, uint64_t since, struct arena *a,
                     char ***ret_names, struct zk_value **ret_values, size_t *ret_n)
{
        const struct mirror_node *folder = NULL;
        size_t count = 0;
        int r = 0;

        *ret_n = 0;
        /* Below a denied folder, no znode is known to be absent. */
        for (size_t len = 1; path[len - 1]; len++) {
                folder = path[len] == '/' || !path[len] ? map_get(c->nodes, path, len) : NULL;
                if (folder && folder->value.r == -EPERM)
                        return -EPERM;
        }
        if (!folder)
                return 0;
        mirror_for_each (n, &folder->children)
                count += is_listed(n, since);
        *ret_names = arena_alloc(a, count + 1, sizeof(char *));
        *ret_values = arena_alloc(a, count + 1, sizeof(struct zk_value));
        mirror_for_each (n, &folder->children) {
                char *name;

                if (!is_listed(n, since))
                        continue;
                name = arena_strndup(a, mirror_node_name(n), strlen(mirror_node_name(n)));
                if (!name || !*ret_names || !*ret_values)
                        return -ENOMEM;
                r = r ?: n->value.r;
                (*ret_names)[*ret_n] = name;
                (*ret_values)[(*ret_n)++] = n->value;
        }
        return r;
}
