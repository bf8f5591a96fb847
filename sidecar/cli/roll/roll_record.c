#include "cli/roll/roll_record.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"

#define VERSION 1

/* --- the command line --- */

static bool is_named(const char *const *names, const char *name)
{
        for (; *names; names++)
                if (strcmp(*names, name) == 0)
                        return true;
        return false;
}

static json_t *option_value(const struct cli_option *o, const void *from)
{
        const void *at = (const char *)from + o->offset;

        switch (o->type) {
        case CLI_FLAG:
                return *(const bool *)at ? json_true() : NULL;
        case CLI_STRING:
        case CLI_MAYBE:
                return *(const char *const *)at ? json_string(*(const char *const *)at) : NULL;
        case CLI_LIST:
        case CLI_REJECTED:
                return NULL; /* the roll has none */
        case CLI_INT32:
                return json_integer(*(const int32_t *)at);
        case CLI_DURATION_MS:
                return json_integer(*(const int64_t *)at);
        }
        return NULL;
}

json_t *roll_options_keep(const struct cli_verb *verb, const void *from, const char *const *not_kept)
{
        json_t *kept = json_object();

        for (size_t i = 0; kept && i < verb->n_options; i++) {
                json_t *v = is_named(not_kept, verb->options[i].name) ? NULL
                                                                      : option_value(&verb->options[i], from);

                if (v && json_object_set_new(kept, verb->options[i].name, v) < 0) {
                        json_decref(kept);
                        return NULL;
                }
        }
        return kept;
}

void roll_options_restore(const struct cli_verb *verb, const json_t *kept, void *to)
{
        for (size_t i = 0; i < verb->n_options; i++) {
                const struct cli_option *o = &verb->options[i];
                const json_t *v = json_object_get(kept, o->name);
                void *at = (char *)to + o->offset;

                if (o->type == CLI_FLAG && json_is_boolean(v))
                        *(bool *)at = json_is_true(v);
                else if ((o->type == CLI_STRING || o->type == CLI_MAYBE) && json_is_string(v))
                        *(const char **)at = json_string_value(v);
                else if (o->type == CLI_INT32 && json_is_integer(v))
                        *(int32_t *)at = (int32_t)json_integer_value(v);
                else if (o->type == CLI_DURATION_MS && json_is_integer(v))
                        *(int64_t *)at = json_integer_value(v);
        }
}

/* --- the record --- */

static json_t *broker_json(const struct roll_broker *b, const struct roll_note *n)
{
        return json_pack("{s:i, s:b, s:s, s:I, s:I, s:i, s:b, s:b, s:b, s:b, s:s, s:s, s:s, s:i, s:I, s:I, "
                         "s:I, s:I, s:I, s:o*}",
                         "broker", (int)b->id, "ours", (int)b->ours, "phase", roll_phase_name(b->phase),
                         "epoch", (json_int_t)b->epoch, "life", (json_int_t)b->life, "single", (int)b->single,
                         "was_down", (int)b->was_down, "unclean", (int)b->unclean, "elsewhere",
                         (int)b->elsewhere, "unchanged", (int)b->unchanged, "host", n->host, "pod", n->pod,
                         "verdict", n->verdict, "moved", (int)n->moved, "drain_ms", (json_int_t)n->drain_ms,
                         "away_ms", (json_int_t)n->away_ms, "behind_ms", (json_int_t)n->behind_ms, "pid",
                         (json_int_t)n->running.pid, "born", (json_int_t)n->running.born, "stall_ms",
                         n->stall_ms > 0 ? json_integer(n->stall_ms) : NULL);
}

json_t *roll_record_to_json(const struct roll_record *r)
{
        json_t *list = json_array();

        for (int32_t i = 0; i < r->roll.n; i++)
                if (json_array_append_new(list, broker_json(&r->roll.brokers[i], &r->notes[i])) < 0) {
                        json_decref(list);
                        return NULL;
                }
        return json_pack("{s:i, s:s, s:I, s:I, s:s, s:s, s:i, s:i, s:i, s:O, s:o, s:O*}", "version", VERSION,
                         "id", r->id, "started_ms", (json_int_t)r->started_real_ms, "ended_ms",
                         (json_int_t)r->ended_real_ms, "state", roll_state_name(r->roll.state), "why",
                         roll_trouble_name(r->roll.trouble), "who", (int)r->roll.who, "count",
                         (int)r->roll.count, "baseline", (int)r->roll.baseline, "options", r->options,
                         "brokers", list, "probe", r->probe);
}

char *roll_record_format(const struct roll_record *r)
{
        cleanup_with(json_decrefp) json_t *o = roll_record_to_json(r);

        return o ? json_dumps(o, JSON_INDENT(1) | JSON_PRESERVE_ORDER) : NULL;
}

static int parse_broker(json_t *o, struct roll_broker *b, struct roll_note *n)
{
        const char *phase, *host, *pod, *verdict;
        json_int_t epoch, life, drain, away, behind, pid, born;
        int id, single, moved, ours, was_down, unclean, elsewhere, unchanged;

        if (json_unpack(
                    o,
                    "{s:i, s:b, s:s, s:I, s:I, s:i, s:b, s:b, s:b, s:b, s:s, s:s, s:s, s:i, s:I, s:I, s:I, "
                    "s:I, s:I}",
                    "broker", &id, "ours", &ours, "phase", &phase, "epoch", &epoch, "life", &life, "single",
                    &single, "was_down", &was_down, "unclean", &unclean, "elsewhere", &elsewhere, "unchanged",
                    &unchanged, "host", &host, "pod", &pod, "verdict", &verdict, "moved", &moved, "drain_ms",
                    &drain, "away_ms", &away, "behind_ms", &behind, "pid", &pid, "born", &born) < 0)
                return -EBADMSG;
        *b = (struct roll_broker){.id = id,
                                  .ours = ours,
                                  .epoch = epoch,
                                  .life = life,
                                  .single = single,
                                  .was_down = was_down,
                                  .unclean = unclean,
                                  .elsewhere = elsewhere,
                                  .unchanged = unchanged};
        *n = (struct roll_note){.moved = moved,
                                .drain_ms = drain,
                                .away_ms = away,
                                .behind_ms = behind,
                                .stall_ms = json_integer_value(json_object_get(o, "stall_ms")),
                                .running = {.pid = pid, .born = born}};
        text_copy(n->host, sizeof(n->host), host);
        text_copy(n->pod, sizeof(n->pod), pod);
        text_copy(n->verdict, sizeof(n->verdict), verdict);
        if (roll_phase_parse(phase, &b->phase) < 0 || (!ours && b->phase != ROLL_WAITING))
                return -EBADMSG;
        return 0;
}

static int parse_object(json_t *o, struct roll_record *ret)
{
        json_t *list, *options;
        json_int_t started, ended;
        const char *id, *state, *why;
        int version, who, count, baseline;

        if (json_unpack(o, "{s:i, s:s, s:I, s:I, s:s, s:s, s:i, s:i, s:i, s:o, s:o}", "version", &version,
                        "id", &id, "started_ms", &started, "ended_ms", &ended, "state", &state, "why", &why,
                        "who", &who, "count", &count, "baseline", &baseline, "options", &options, "brokers",
                        &list) < 0 ||
            version != VERSION || !json_is_object(options) || !json_is_array(list) ||
            json_array_size(list) > ROLL_BROKERS_MAX || strlen(id) >= sizeof(ret->id))
                return -EBADMSG;
        *ret = (struct roll_record){.started_real_ms = started, .ended_real_ms = ended};
        ret->roll.who = who;
        ret->roll.count = count;
        ret->roll.baseline = baseline;
        memcpy(ret->id, id, strlen(id) + 1);
        if (roll_state_parse(state, &ret->roll.state) < 0 || roll_trouble_parse(why, &ret->roll.trouble) < 0)
                return -EBADMSG;
        for (; ret->roll.n < (int32_t)json_array_size(list); ret->roll.n++) {
                int32_t n = ret->roll.n;

                if (parse_broker(json_array_get(list, (size_t)n), &ret->roll.brokers[n], &ret->notes[n]) < 0)
                        return -EBADMSG;
        }
        ret->options = json_incref(options);
        if (json_is_object(json_object_get(o, "probe")))
                ret->probe = json_incref(json_object_get(o, "probe"));
        return 0;
}

int roll_record_parse(const char *text, size_t len, struct roll_record *ret)
{
        json_t *o = json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL);
        int r = json_is_object(o) ? parse_object(o, ret) : -EBADMSG;

        json_decref(o);
        return r;
}

void roll_record_done(struct roll_record *r)
{
        json_decref(r->options);
        r->options = NULL;
        json_decref(TAKE_PTR(r->probe));
}

struct roll_note *roll_record_note(struct roll_record *r, int32_t id)
{
        for (int32_t i = 0; i < r->roll.n; i++)
                if (r->roll.brokers[i].id == id)
                        return &r->notes[i];
        return NULL;
}
