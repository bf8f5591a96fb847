/* stepdown groups: list, describe and delete consumer groups, and reset their offsets. */
#include <errno.h>

#include "base/clock.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/common/verbs.h"
#include "cli/groups/group_lags.h"
#include "cli/groups/group_reset.h"
#include "cli/groups/group_view.h"
#include "wire/delete_groups.h"
#include "wire/error.h"
#include "wire/internal_topics.h"
#include "wire/list_groups.h"

struct options {
        struct cluster_options where;
        const char *group;
        struct reset_options reset;
};

#define AT(member) offsetof(struct options, member)
static const struct cli_option options[] = {
        {"group", CLI_STRING, AT(group), "GROUP", "the group, instead of the argument", 0, 0},
        {"topic", CLI_LIST, AT(reset.topics), "TOPIC[:0,1,…]",
         "reset this topic, or some of its partitions; repeatable", 0, 0},
        {"all-topics", CLI_FLAG, AT(reset.all_topics), NULL, "reset every partition of the group", 0, 0},
        {"to-earliest", CLI_FLAG, AT(reset.to_earliest), NULL, "reset to the start of the log", 0, 0},
        {"to-latest", CLI_FLAG, AT(reset.to_latest), NULL, "reset to the end of the log", 0, 0},
        {"to-current", CLI_FLAG, AT(reset.to_current), NULL, "keep the committed offsets", 0, 0},
        {"to-offset", CLI_STRING, AT(reset.to_offset), "N", "reset to this offset", 0, 0},
        {"shift-by", CLI_STRING, AT(reset.shift_by), "N", "move the offsets by N, which may be negative", 0,
         0},
        {"to-datetime", CLI_STRING, AT(reset.to_datetime), "DATE",
         "reset to an ISO 8601 time (default zone: UTC)", 0, 0},
        {"by-duration", CLI_DURATION_MS, AT(reset.by_duration_ms), "TIME",
         "reset to this long ago, such as 30min", 0, 0},
        {"from-file", CLI_STRING, AT(reset.from_file), "FILE", "reset to the offsets in this CSV file", 0, 0},
        {"export", CLI_FLAG, AT(reset.export), NULL, "print the new offsets as CSV (default: --to-current)",
         0, 0},
        {"execute", CLI_FLAG, AT(reset.execute), NULL, "apply the reset", 0, 0},
        {"dry-run", CLI_FLAG, AT(reset.dry_run), NULL, "only print the reset (the default)", 0, 0},
        CLUSTER_KAFKA_OPTIONS(struct options, where),
};

struct listed {
        int32_t coordinator;
        const struct list_groups_response_group *group;
};

static int compare_listed(const void *a, const void *b)
{
        return wire_str_compare(((const struct listed *)a)->group->group_id,
                                ((const struct listed *)b)->group->group_id);
}

static int list_broker(struct cluster *c, const struct metadata_response_broker *b, struct buf *all)
{
        struct list_groups_response *res;
        int r = kafka_admin_ask_broker(&c->kafka, b, wire_api_find(KEY_LIST_GROUPS), 5,
                                       &(struct list_groups_request){0}, (void **)&res);

        if (r == 0 && res->error_code != KAFKA_NONE) {
                group_fail(c, "broker %d cannot list its groups: %s", b->node_id,
                           kafka_error_name(res->error_code));
                return -EAGAIN;
        }
        for (int32_t i = 0; r == 0 && i < res->groups.n; i++) {
                const struct listed item = {b->node_id, &res->groups.items[i]};

                r = buf_append(all, &item, sizeof(item));
        }
        return r;
}

/* A list that omits a coordinator's groups would look complete, so it is an error. */
static int list_brokers(struct cluster *c, const struct metadata_response *m, struct buf *all)
{
        const struct metadata_response_topic *t = cluster_topic(m, OFFSETS_TOPIC);
        int r = 0;

        all->len = 0;
        for (int32_t i = 0; t && i < t->partitions.n; i++)
                if (t->partitions.items[i].leader_id < 0) {
                        group_fail(c, "cannot list all groups: %s-%d has no leader", OFFSETS_TOPIC,
                                   t->partitions.items[i].partition_index);
                        return -EAGAIN;
                }
        for (int32_t i = 0; r == 0 && i < m->brokers.n; i++)
                r = list_broker(c, &m->brokers.items[i], all);
        return r;
}

static int tabulate_groups(struct cluster *c, const struct metadata_response *m, struct listed *all, size_t n,
                           json_t *table)
{
        struct group_lag *lags = arena_alloc(&c->arena, n, sizeof(*lags));
        int r;

        qsort(all, n, sizeof(*all), compare_listed);
        for (size_t i = 0; lags && i < n; i++)
                lags[i] = (struct group_lag){.group = all[i].group->group_id,
                                             .coordinator = all[i].coordinator};
        r = lags ? group_lags_find(c, m, lags, n) : -ENOMEM;
        for (size_t i = 0; r == 0 && i < n; i++)
                json_array_append_new(
                        table, json_pack("{s:o, s:o, s:o, s:i, s:o}", "group", json_out_str(lags[i].group),
                                         "type", json_out_str(all[i].group->group_type), "state",
                                         json_out_str(all[i].group->group_state), "coordinator",
                                         all[i].coordinator, "lag", offset_to_json(lags[i].lag)));
        return r;
}

static int list(struct cluster *c)
{
        int64_t deadline_ms = clock_mono_ms() + c->o->timeout_ms;
        cleanup_with(buf_donep) struct buf all = {0};
        json_auto_t *table = json_array();
        struct metadata_response *m;
        int r;

        do {
                c->error[0] = '\0';
                r = cluster_metadata(c, OFFSETS_TOPIC, &m);
                if (r < 0)
                        return r;
                r = list_brokers(c, m, &all);
        } while (r < 0 && r != -EPROTONOSUPPORT && group_may_retry(deadline_ms));
        if (r == 0 && all.len > 0)
                r = tabulate_groups(c, m, (struct listed *)all.data, all.len / sizeof(struct listed), table);
        if (r < 0)
                return r;
        if (c->o->json)
                json_out_print(json_pack("{s:O}", "groups", table));
        else
                TABLE_PRINT(table, "group", "type", "state", "coordinator", "lag");
        return 0;
}

/* Returns the total lag of the committed partitions; unknown if there are none or a log end is unknown. */
static int64_t tabulate_lag(const struct group_view *v, const struct offset_lookup *ends, json_t *table)
{
        const struct group_row *rows = (struct group_row *)v->rows.data;
        int64_t total = OFFSET_UNKNOWN;
        bool complete = true;

        for (size_t i = 0; i < group_view_size(v); i++) {
                int64_t committed = rows[i].committed.offset;
                int64_t lag = lag_between(committed, ends[i].offset);

                complete &= ends[i].offset >= 0;
                if (lag >= 0)
                        total = MAX(total, INT64_C(0)) + lag;
                json_array_append_new(table,
                                      json_pack("{s:o, s:i, s:o, s:o, s:o, s:O?}", "topic",
                                                json_out_str(ends[i].topic), "partition", ends[i].partition,
                                                "current_offset", offset_to_json(committed), "log_end_offset",
                                                offset_to_json(ends[i].offset), "lag", offset_to_json(lag),
                                                "member_id", json_object_get(rows[i].member, "member_id")));
        }
        return complete ? total : OFFSET_UNKNOWN;
}

static int describe(struct cluster *c, const char *group)
{
        cleanup_with(group_view_done) struct group_view v = {0};
        json_auto_t *table = json_array(), *summary = json_array();
        struct offset_lookup *ends;
        int r = group_view_load(c, group, &v);

        if (r == 0 && !v.summary)
                return group_fail(c, "group '%s' does not exist; see stepdown groups list", group);
        if (r == 0)
                r = group_view_look_up(c, &v, TIMESTAMP_LATEST, &ends);
        if (r != 0)
                return r;
        json_object_set_new(v.summary, "lag", offset_to_json(tabulate_lag(&v, ends, table)));
        if (c->o->json) {
                json_object_set(v.summary, "members", v.members);
                json_object_set(v.summary, "partitions", table);
                json_out_print(json_incref(v.summary));
                return 0;
        }
        json_array_append(summary, v.summary);
        TABLE_PRINT(summary, "group", "type", "state", "assignor", "lag");
        putchar('\n');
        TABLE_PRINT(table, "topic", "partition", "current_offset", "log_end_offset", "lag", "member_id");
        if (json_array_size(v.members) > 0) {
                putchar('\n');
                TABLE_PRINT(v.members, "member_id", "instance_id", "client_id", "host", "partitions");
        }
        return 0;
}

static int16_t delete_error(const void *response)
{
        const struct delete_groups_response *res = response;

        return res->results.n == 1 ? res->results.items->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
}

static int delete_group(struct cluster *c, const char *group)
{
        struct wire_str id = wire_str(group);
        const struct delete_groups_request req = {{&id, 1}};
        void *res;
        int r = group_ask(c, group, &(struct group_query){KEY_DELETE_GROUPS, 2, &req, delete_error}, &res);

        if (r == 0 && c->o->json)
                json_out_print(json_pack("{s:o, s:b}", "group", json_out_str(id), "deleted", true));
        else if (r == 0)
                puts("Deleted the group and its offsets.");
        return r;
}

static const char *check_usage(const char *action, const struct options *o, int n_groups,
                               struct reset_target *ret)
{
        bool lists = strcmp(action, "list") == 0, resets = strcmp(action, "reset-offsets") == 0;

        if (!lists && !resets && strcmp(action, "describe") != 0 && strcmp(action, "delete") != 0)
                return "specify list, describe, reset-offsets or delete";
        if (n_groups != !lists)
                return lists ? "list takes no group" : "specify one group";
        if (o->reset.export && o->where.json)
                return "specify either --export or --json";
        if (resets)
                return reset_parse(&o->reset, ret);
        return reset_options_given(&o->reset)
                       ? "--topic, --dry-run and the other reset options apply only to reset-offsets"
                       : NULL;
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        struct options o = {.where = CLUSTER_DEFAULTS, .reset.by_duration_ms = -1};
        cleanup_with(cluster_closep) struct cluster c = {0};
        cleanup_with(reset_target_done) struct reset_target target = {0};
        struct reason why;
        const char *wrong, *group;
        int n_args, r;

        if (!cli_begin(verb, argc, argv, &o, &n_args, &r))
                return r;
        wrong = check_usage(n_args > 0 ? argv[1] : "", &o, n_args - 1 + !!o.group, &target);
        if (wrong)
                return cli_usage(verb, "%s", wrong);
        group = n_args > 1 ? argv[2] : o.group;
        if (reset_read_file(&o.reset, group, &target, &why) < 0)
                return cli_fail(CLI_USAGE, verb->name, "%s: %s", o.reset.from_file, why.text);
        r = cluster_open(&c, verb->name, &o.where);
        if (r != CLI_OK)
                return r;
        if (!group)
                r = list(&c);
        else if (strcmp(argv[1], "describe") == 0)
                r = describe(&c, group);
        else if (strcmp(argv[1], "delete") == 0)
                r = delete_group(&c, group);
        else
                r = reset_run(&c, group, &o.reset, target);
        return r < 0 ? cluster_fail(&c, r) : CLI_OK;
}

const struct cli_verb cli_verb_groups = {
        .name = "groups",
        .synopsis = "list|describe|reset-offsets|delete [GROUP] [OPTIONS]",
        .summary = "show consumer groups and their lag, reset offsets, delete groups",
        .details = "reset-offsets is a dry run without --execute. Resetting and deleting need a group "
                   "without members.",
        .examples = "stepdown groups describe billing\n"
                    "stepdown groups reset-offsets billing --topic orders --to-earliest --execute\n"
                    "stepdown groups reset-offsets billing --all-topics --export >billing.csv\n"
                    "stepdown groups reset-offsets billing --from-file billing.csv --execute",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = cli_common_exits,
        .run = run,
        .actions = "list|describe|reset-offsets|delete",
};
