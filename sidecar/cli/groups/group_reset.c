#include "cli/groups/group_reset.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/parse.h"
#include "cli/common/json_out.h"
#include "cli/common/table.h"
#include "cli/groups/group_view.h"
#include "io/timestamp.h"
#include "wire/error.h"
#include "wire/offset_commit.h"

#define FILE_MAX_BYTES ((size_t)64 << 20)

static int count_targets(const struct reset_options *o)
{
        return o->to_earliest + o->to_latest + !!o->to_offset + !!o->shift_by + !!o->to_datetime +
               (o->by_duration_ms >= 0) + o->to_current + !!o->from_file;
}

bool reset_options_given(const struct reset_options *o)
{
        return count_targets(o) > 0 || o->topics.n > 0 || o->all_topics || o->execute || o->dry_run ||
               o->export;
}

const char *reset_parse(const struct reset_options *o, struct reset_target *ret)
{
        const char *number = o->to_offset ? o->to_offset : o->shift_by;

        if (count_targets(o) != 1 && !(o->export && count_targets(o) == 0))
                return "specify one of --to-earliest, --to-latest, --to-current, --to-offset, --shift-by, "
                       "--to-datetime, "
                       "--by-duration and --from-file";
        if (o->from_file ? o->topics.n > 0 : o->all_topics == (o->topics.n > 0))
                return o->from_file ? "--from-file names the partitions, so remove --topic"
                                    : "specify either --topic or --all-topics";
        if (o->execute && o->dry_run)
                return "specify either --execute or --dry-run";
        *ret = (struct reset_target){.kind = o->shift_by ? RESET_SHIFT : RESET_TO_OFFSET,
                                     .value = o->to_latest ? INT64_MAX : 0};
        if (o->to_current || count_targets(o) == 0)
                ret->kind = RESET_TO_CURRENT;
        if (number &&
            parse_int64(number + (*number == '+'), o->to_offset ? 0 : INT64_MIN, INT64_MAX, &ret->value) < 0)
                return o->shift_by ? "--shift-by needs a whole number"
                                   : "--to-offset needs a non-negative number";
        if (o->by_duration_ms >= 0)
                *ret = (struct reset_target){.kind = RESET_TO_TIME,
                                             .value = MAX(clock_real_ms() - o->by_duration_ms, INT64_C(0))};
        if (!o->to_datetime)
                return NULL;
        ret->kind = RESET_TO_TIME;
        return parse_timestamp(o->to_datetime, &ret->value) < 0 || ret->value < 0
                       ? "--to-datetime needs a time such as 2030-01-31T14:00:00Z"
                       : NULL;
}

int reset_read_file(const struct reset_options *o, const char *group, struct reset_target *target,
                    struct reason *why)
{
        int r;

        if (!o->from_file)
                return 0;
        target->kind = RESET_TO_ROWS;
        r = fs_read_text(o->from_file, FILE_MAX_BYTES, &target->text);
        if (r < 0)
                return reason_set(why, "%s", r == -EFBIG ? "the limit is 64 MiB" : fs_text_error(r));
        return offset_file_parse((char *)target->text.data, group, &target->rows, why);
}

void reset_target_done(struct reset_target *t)
{
        buf_done(&t->text);
        buf_done(&t->rows);
}

static int select_partition(struct cluster *c, struct group_view *v, const struct metadata_response_topic *t,
                            int32_t partition)
{
        return group_view_add(c, v,
                              (struct group_row){{t->name, partition, false, OFFSET_UNKNOWN}, NULL, true});
}

static int select_topic(struct cluster *c, struct group_view *v, const char *argument)
{
        char *numbers = arena_strndup(&c->arena, argument, strlen(argument)), *name = strsep(&numbers, ":");
        const struct metadata_response_topic *t;
        struct metadata_response *m;
        int r = name ? cluster_metadata(c, name, &m) : -ENOMEM;
        int32_t partition;

        if (r < 0)
                return r;
        t = cluster_topic(m, name);
        if (!t || t->error_code != KAFKA_NONE)
                return group_fail(c, "topic '%s' %s%s", name, t ? "is not available: " : "does not exist",
                                  t ? kafka_error_name(t->error_code) : "");
        for (int32_t i = 0; r == 0 && !numbers && i < t->partitions.n; i++)
                r = select_partition(c, v, t, t->partitions.items[i].partition_index);
        for (const char *number; r == 0 && (number = strsep(&numbers, ","));) {
                if (parse_int32(number, 0, t->partitions.n - 1, &partition) < 0)
                        return group_fail(c, "topic '%s' has partitions 0 to %d, not '%s'", name,
                                          t->partitions.n - 1, number);
                r = select_partition(c, v, t, partition);
        }
        return r;
}

static int select_file(struct cluster *c, struct group_view *v, const struct buf *file)
{
        const struct offset_row *rows = (const struct offset_row *)file->data;
        struct metadata_response *m = NULL;
        int r = file->len > 0 ? cluster_metadata(c, NULL, &m) : 0;

        for (size_t i = 0; r == 0 && i < file->len / sizeof(*rows); i++) {
                const struct metadata_response_topic *t = cluster_topic(m, rows[i].topic);

                if (!t || !cluster_partition(t, rows[i].partition))
                        return group_fail(
                                c, "%s-%d does not exist, so remove it from the file; no offset was changed",
                                rows[i].topic, rows[i].partition);
                r = select_partition(c, v, t, rows[i].partition);
        }
        return r;
}

static int select_rows(struct cluster *c, const char *group, const struct reset_options *o,
                       const struct reset_target *target, struct group_view *v)
{
        int r = group_view_load(c, group, v) ?: select_file(c, v, &target->rows);
        struct group_row *rows;
        size_t n = 0;

        for (size_t i = 0; r == 0 && i < o->topics.n; i++)
                r = select_topic(c, v, o->topics.items[i]);
        group_view_merge(v);
        rows = (struct group_row *)v->rows.data;
        for (size_t i = 0; i < group_view_size(v); i++)
                /* Any offset in place of a missing one would override the consumer's auto.offset.reset. */
                if ((rows[i].selected || (o->all_topics && !o->from_file)) &&
                    (target->kind != RESET_TO_CURRENT || rows[i].committed.offset >= 0))
                        rows[n++] = rows[i];
        v->rows.len = n * sizeof(*rows);
        if (r != 0 || n > 0)
                return r;
        return group_fail(c, "group '%s' has no committed offsets%s", group,
                          o->topics.n > 0 ? " for those partitions" : "; name a topic with --topic");
}

/* It asks no leader, so the offsets can be saved while a partition is offline. */
static int plan_current(struct cluster *c, const struct group_view *v, struct offset_lookup **ret)
{
        *ret = arena_alloc(&c->arena, group_view_size(v), sizeof(**ret));
        if (!*ret)
                return -ENOMEM;
        for (size_t i = 0; i < group_view_size(v); i++)
                (*ret)[i] = ((const struct group_row *)v->rows.data)[i].committed;
        return 0;
}

static int plan(struct cluster *c, const struct group_view *v, struct reset_target target,
                struct offset_lookup **ret)
{
        const struct group_row *rows = (struct group_row *)v->rows.data;
        struct offset_lookup *starts, *ends, *times = NULL;
        int r = group_view_look_up(c, v, TIMESTAMP_EARLIEST, &starts);

        if (r == 0)
                r = group_view_look_up(c, v, TIMESTAMP_LATEST, &ends);
        if (r == 0 && target.kind == RESET_TO_TIME)
                r = group_view_look_up(c, v, target.value, &times);
        if (r != 0)
                return r;
        for (size_t i = 0; i < group_view_size(v); i++) {
                const struct offset_lookup *now = &rows[i].committed;
                int64_t offset = !times ? target.value : times[i].offset < 0 ? INT64_MAX : times[i].offset;

                if (!starts[i].answered || !ends[i].answered || (times && !times[i].answered))
                        return group_fail(c, "the leader of %s-%d is unavailable; no offset was changed",
                                          now->topic.data, now->partition);
                if (target.kind == RESET_SHIFT && now->offset < 0)
                        return group_fail(c, "%s-%d has no committed offset to shift; no offset was changed",
                                          now->topic.data, now->partition);
                if (target.kind == RESET_SHIFT)
                        offset = now->offset + MIN(offset, INT64_MAX - now->offset);
                if (target.kind == RESET_TO_ROWS) /* both are sorted alike */
                        offset = ((const struct offset_row *)target.rows.data)[i].offset;
                ends[i].offset = MAX(starts[i].offset, MIN(offset, ends[i].offset));
                if (target.kind == RESET_TO_ROWS && ends[i].offset != offset)
                        (void)cli_fail(
                                0, c->verb,
                                "warning: %s-%d has no offset %lld, so the nearest one takes its place",
                                now->topic.data, now->partition, (long long)offset);
        }
        *ret = ends;
        return 0;
}

static int16_t commit_error(const void *response)
{
        const struct offset_commit_response *res = response;

        for (int32_t i = 0; i < res->topics.n; i++)
                for (int32_t k = 0; k < res->topics.items[i].partitions.n; k++)
                        if (res->topics.items[i].partitions.items[k].error_code != KAFKA_NONE)
                                return res->topics.items[i].partitions.items[k].error_code;
        return KAFKA_NONE;
}

static int commit(struct cluster *c, const char *group, const struct offset_lookup *offsets, size_t n)
{
        struct offset_commit_request_partition *partitions =
                WIRE_NEW(&c->arena, offset_commit_request_partition, n);
        struct offset_commit_request req;
        void *res;

        wire_init(&offset_commit_request_wire, &req);
        req.group_id = wire_str(group);
        req.topics.items = WIRE_NEW(&c->arena, offset_commit_request_topic, n);
        if (!partitions || !req.topics.items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                if (i == 0 || !wire_str_same(offsets[i].topic, offsets[i - 1].topic))
                        req.topics.items[req.topics.n++] = (struct offset_commit_request_topic){
                                .name = offsets[i].topic, .partitions = {&partitions[i], 0}};
                req.topics.items[req.topics.n - 1].partitions.n++;
                partitions[i].partition_index = offsets[i].partition;
                partitions[i].committed_offset = offsets[i].offset;
        }
        return group_ask(c, group, &(struct group_query){KEY_OFFSET_COMMIT, 8, &req, commit_error}, &res);
}

static void print_plan(const struct cluster *c, const char *group, const struct group_view *v,
                       const struct offset_lookup *offsets, bool executed)
{
        const struct group_row *rows = (struct group_row *)v->rows.data;
        json_auto_t *table = json_array();

        for (size_t i = 0; i < group_view_size(v); i++)
                json_array_append_new(table, json_pack("{s:o, s:i, s:o, s:I}", "topic",
                                                       json_out_str(offsets[i].topic), "partition",
                                                       offsets[i].partition, "old_offset",
                                                       offset_to_json(rows[i].committed.offset), "new_offset",
                                                       (json_int_t)offsets[i].offset));
        if (c->o->json) {
                json_out_print(json_pack("{s:o, s:b, s:O}", "group", json_out_str(wire_str(group)),
                                         "executed", executed, "partitions", table));
                return;
        }
        TABLE_PRINT(table, "topic", "partition", "old_offset", "new_offset");
        if (!executed)
                printf("\nDry run. To apply it, %sadd --execute.%s\n",
                       json_array_size(v->members) > 0 ? "stop the group's consumers and " : "",
                       v->summary ? "" : " The group does not exist and would be created.");
}

int reset_run(struct cluster *c, const char *group, const struct reset_options *o, struct reset_target target)
{
        cleanup_with(group_view_done) struct group_view v = {0};
        struct offset_lookup *offsets = NULL;
        int r = select_rows(c, group, o, &target, &v);

        if (r == 0)
                r = target.kind == RESET_TO_CURRENT ? plan_current(c, &v, &offsets)
                                                    : plan(c, &v, target, &offsets);
        if (offsets && o->execute)
                r = commit(c, group, offsets, group_view_size(&v));
        for (size_t i = 0; offsets && r == 0 && o->export && i < group_view_size(&v); i++)
                printf("%s,%d,%lld\n", offsets[i].topic.data, offsets[i].partition,
                       (long long)offsets[i].offset);
        if (offsets && r == 0 && !o->export)
                print_plan(c, group, &v, offsets, o->execute);
        return r;
}
