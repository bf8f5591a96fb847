/* stepdown apply: make topics, users, ACLs and quotas match a file. */
#include <libgen.h>

#include "base/fs.h"
#include "cli/apply/changes.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/common/yaml_json.h"
#include "cli/security/password.h"

#define FILE_MAX_BYTES ((size_t)16 << 20)

struct options {
        struct cluster_options where;
        struct cli_list may_delete;
        bool dry_run;
};

static const struct cli_option options[] = {
        {"dry-run", CLI_FLAG, offsetof(struct options, dry_run), NULL,
         "print the difference, and change nothing", 0, 0},
        {"allow-deletion", CLI_LIST, offsetof(struct options, may_delete), "TOPIC",
         "allow settings that delete records of this topic, or of * for all; repeatable", 0, 0},
        CLUSTER_KAFKA_OPTIONS(struct options, where),
};

/* A relative path starts at the directory of @path, so that the file means the same from anywhere. */
static int read_passwords(const char *path, struct arena *arena, struct wanted *w, struct reason *why)
{
        const char *directory = dirname(arena_strndup(arena, path, strlen(path)));

        for (struct wanted_user *u = w->users.items; u < w->users.items + w->users.n; u++) {
                const char *file = u->password_file[0] == '/'
                                           ? u->password_file
                                           : arena_join_path(arena, directory, u->password_file);

                u->password = file ? password_read(file, arena, why) : NULL;
                if (!u->password)
                        return -EINVAL;
        }
        return 0;
}

static int read_file(const char *path, struct arena *arena, json_t **ret_tree, struct wanted *ret,
                     struct reason *why)
{
        cleanup_with(buf_donep) struct buf text = {0};
        int r = fs_read_text(strcmp(path, "-") == 0 ? "/dev/stdin" : path, FILE_MAX_BYTES, &text);

        if (r < 0)
                return reason_set(why, "%s",
                                  r == -EFBIG ? "the limit is 16 MiB; split the file" : fs_text_error(r));
        return yaml_to_json(text.data, text.len, true, ret_tree, why) ?: wanted_read(*ret_tree, arena, ret, why)
                       ?: read_passwords(path, arena, ret, why);
}

/* The first change that would delete records without the user's word for that topic, or NULL. */
static const json_t *find_unapproved(const json_t *rows, const struct cli_list *approved)
{
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *row = json_array_get(rows, i);
                const char *topic = json_string_value(json_object_get(row, "name"));
                bool is_approved = !json_is_true(json_object_get(row, "deletes_records"));

                for (size_t k = 0; k < approved->n; k++)
                        is_approved |= strcmp(approved->items[k], "*") == 0 ||
                                       strcmp(approved->items[k], topic) == 0;
                if (!is_approved)
                        return row;
        }
        return NULL;
}

static int carry_out(const char *verb, const struct options *o, struct changes *all)
{
        const json_t *unapproved = find_unapproved(all->rows, &o->may_delete);
        const size_t n = json_array_size(all->rows);
        const bool applies = n > 0 && !o->dry_run && !unapproved;
        int r;

        if (n > 0 && !o->where.json)
                TABLE_PRINT(all->rows, "kind", "name", "key", "from", "to");
        (void)fflush(stdout);
        r = applies ? changes_send(all, false) : 0;
        if (r < 0)
                return cli_fail(cluster_fail(all->c, r), verb,
                                "some changes may have been made; a second run makes the rest");
        if (o->where.json)
                json_out_print(json_pack("{s:O, s:b}", "changes", all->rows, "applied", applies));
        if (unapproved) {
                const char *topic = json_string_value(json_object_get(unapproved, "name"));

                return cli_fail(CLI_RISK, verb,
                                "changed nothing, because the new %s would delete records of topic %s; "
                                "to accept that, add --allow-deletion %s",
                                json_string_value(json_object_get(unapproved, "key")), topic, topic);
        }
        if (n == 0)
                puts("The cluster matches the file.");
        else
                printf("%s %zu change%s.\n", applies ? "Made" : "Dry run: would make", n, n == 1 ? "" : "s");
        return CLI_OK;
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        cleanup_with(cluster_closep) struct cluster c = {0};
        cleanup_with(changes_done) struct changes all = {.c = &c, .rows = json_array()};
        cleanup_with(arena_donep) struct arena arena = {0};
        struct options o = {.where = CLUSTER_DEFAULTS};
        struct reason why = {"out of memory"};
        json_auto_t *tree = NULL;
        struct wanted w;
        int n_args, r;

        if (!cli_begin(verb, argc, argv, &o, &n_args, &r))
                return r;
        if (n_args != 1)
                return cli_usage(verb, "specify one file, or - for standard input");
        /* Before the login, for which root may give up its rights. */
        if (read_file(argv[1], &arena, &tree, &w, &why) < 0)
                return cli_fail(CLI_USAGE, verb->name, "%s: %s", argv[1], why.text);
        r = cluster_open(&c, verb->name, &o.where);
        if (r != CLI_OK)
                return r;
        r = changes_find_topics(&all, &w) ?: changes_find_users(&all, &w) ?: changes_find_acls(&all, &w)
                    ?: changes_find_quotas(&all, &w) ?: changes_send(&all, true);
        return r < 0 ? cluster_fail(&c, r) : carry_out(verb->name, &o, &all);
}

static const struct cli_exit_row exits[] = {
        {CLI_OK, "the cluster matches the file, or the dry run found no obstacle"},
        {CLI_FAILED, "the cluster rejected a change, or a topic cannot be made to match"},
        {CLI_USAGE, "the command line or the file is invalid"},
        {CLI_UNAVAILABLE, ""},
        {CLI_RISK, "a change would delete records, so nothing was changed"},
        {0},
};

const struct cli_verb cli_verb_apply = {
        .name = "apply",
        .synopsis = "FILE [OPTIONS]",
        .summary = "make topics, users, ACLs and quotas match a YAML file",
        .details = "Prints the difference and makes those changes. It removes nothing that the file omits.",
        .examples = "stepdown apply shop.yaml --dry-run",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
