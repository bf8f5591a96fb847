#include "cli/roll/roll_deputy.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "cli/common/deputy.h"
#include "cli/protect/drop_in_core.h"

#define BLANKS " \t\r\n"

static bool names_unit(const struct sidecar_config *config)
{
        return config->broker_unit && config->broker_unit[0] &&
               strcmp(config->broker_unit, SIDECAR_BROKER_UNIT) != 0;
}

const char *roll_unit_of(const struct sidecar_config *config)
{
        if (names_unit(config))
                return config->broker_unit;
        return config->broker_kind == BROKER_KAFKA ? "kafka.service" : SIDECAR_BROKER_UNIT;
}

void roll_use_kafka_unit(struct roll_options *o, const struct sidecar_config *config,
                         struct roll_kafka_commands *storage)
{
        static const char *const verbs[] = {"restart", "stop", "start"};
        const char **members[] = {&o->restart, &o->stop, &o->start};
        const char *unit = names_unit(config) ? config->broker_unit : "kafka";
        const size_t size = sizeof(storage->text[0]);
        struct protect_names names;

        for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
                (void)snprintf(storage->text[i], size, "systemctl %s stepdown-broker", verbs[i]);
                if (strcmp(*members[i], storage->text[i]) != 0)
                        continue;
                (void)snprintf(storage->text[i], size, "systemctl %s %s", verbs[i], unit);
                *members[i] = storage->text[i];
        }
        /* `stepdown protect` keeps one record per unit; the packaged drop-in uses the default file. */
        if (strcmp(o->verdict, ROLL_VERDICT_DEFAULT) == 0 && protect_names_init(unit, false, &names) == 0) {
                (void)snprintf(storage->text[3], size, "cat %.128s 2>/dev/null || " ROLL_VERDICT_DEFAULT,
                               names.record);
                o->verdict = storage->text[3];
        }
}

/* --- with the operator's rights --- */

static bool names_command(const struct roll_options *o, const char *command)
{
        const char *const commands[] = {o->restart, o->stop, o->start, o->between, o->verdict};

        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (commands[i] && strcmp(commands[i], command) == 0)
                        return true;
        return false;
}

static bool names_kafka_command(const struct roll_options *o, const struct sidecar_config *config,
                                const char *command)
{
        struct roll_options for_kafka = *o;
        struct roll_kafka_commands storage;

        roll_use_kafka_unit(&for_kafka, config, &storage);
        return names_command(&for_kafka, command);
}

static bool is_operators_command(const struct roll_mandate *m, const char *command)
{
        const struct roll_options *o = m->options;
        /* Only after the login does the roll learn that the host's configuration describes another cluster.
         */
        bool may_drop_config = !o->target.config && (o->target.bootstrap || getenv("STEPDOWN_BOOTSTRAP"));

        return names_command(o, command) || names_kafka_command(o, m->config, command) ||
               (may_drop_config && names_kafka_command(o, &(struct sidecar_config){0}, command));
}

static bool lists_word(const char *text, const char *word, size_t word_len)
{
        while (*(text += strspn(text, BLANKS))) {
                size_t len = strcspn(text, BLANKS "#");

                if (len == word_len && strncmp(text, word, len) == 0)
                        return true;
                text += len;
                if (*text == '#')
                        text += strcspn(text, "\r\n");
        }
        return false;
}

/* The cluster names the host of a broker that has no line in --hosts. */
static bool selects_unlisted_broker(const struct roll_options *o)
{
        for (const char *id = o->brokers ?: ""; *(id += strspn(id, ", ")); id += strcspn(id, ", "))
                if (!lists_word(o->hosts_text, id, strcspn(id, ", ")))
                        return true;
        return false;
}

static bool is_operators_host(const struct roll_mandate *m, const char *host)
{
        if (!command_host_is_sane(host))
                return false;
        for (int32_t i = 0; i < m->record->roll.n; i++)
                if (m->record->roll.brokers[i].ours && strcmp(m->record->notes[i].host, host) == 0)
                        return true;
        /* A new roll has no plan yet. */
        return m->record->roll.n == 0 && (!m->options->hosts_text || selects_unlisted_broker(m->options) ||
                                          lists_word(m->options->hosts_text, host, strlen(host)));
}

static int serve_fork(const struct roll_mandate *m, const json_t *request, json_t *response)
{
        const char *template = json_get_text(request, "command");
        struct command_place place = {.host = json_get_text(request, "host"),
                                      .broker = (int32_t)json_get_int(request, "broker", 0)};
        bool changes_nothing = strcmp(template, ROLL_REACH_COMMAND) == 0;
        bool is_ordered = !m->options->dry_run && is_operators_command(m, template);
        cleanup_with(command_words_done) struct command_words words = {0};
        cleanup_with(freep) char *command = NULL;

        if ((!changes_nothing && !is_ordered) || !is_operators_host(m, place.host))
                return -EPERM;
        place.command = command = command_fill(template, &place);
        if (!command)
                return -ENOMEM;
        return command_split(m->options->host_command, &place, &words)
                       ?: command_serve_fork(&words, response);
}

/* --resume takes its commands and hosts from the record. */
static int serve_save(const struct roll_mandate *m, json_t *record)
{
        const json_t *brokers = json_object_get(record, "brokers");
        cleanup_with(freep) char *text = NULL;

        if (m->options->dry_run || !m->state_file)
                return -EPERM;
        for (size_t i = 0; !m->options->statefulset && i < json_array_size(brokers); i++) {
                const json_t *b = json_array_get(brokers, i);

                if (json_get_flag(b, "ours") && !is_operators_host(m, json_get_text(b, "host")))
                        return -EPERM;
        }
        if (json_object_set(record, "options", m->record->options) < 0)
                return -EINVAL;
        text = json_dumps(record, JSON_INDENT(1) | JSON_PRESERVE_ORDER);
        return text ? fs_write_atomic(m->state_file, text, strlen(text)) : -ENOMEM;
}

static int serve(const json_t *request, json_t *response, void *userdata)
{
        if (json_has_text(request, "op", "accepts"))
                return is_operators_command(userdata, json_get_text(request, "command")) ? 0 : -EPERM;
        if (json_has_text(request, "op", "save"))
                return serve_save(userdata, json_object_get(request, "record"));
        if (json_has_text(request, "op", "fork"))
                return serve_fork(userdata, request, response);
        return command_serve(request, response);
}

/* --- in the roll --- */

void roll_deputy_appoint(struct roll_mandate *m)
{
        deputy_appoint(&(struct deputy_work){.serve = serve, .lock_fd = m->lock_fd, .userdata = m});
}

bool roll_deputy_accepts(const struct roll_options *o)
{
        const char *const commands[] = {o->restart, o->stop, o->start, o->verdict};

        for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
                if (deputy_call(json_pack("{s:s, s:o}", "op", "accepts", "command",
                                          json_string_nocheck(commands[i])),
                                NULL) < 0)
                        return false;
        return true;
}

int roll_deputy_save(const struct roll_record *record)
{
        return deputy_call(json_pack("{s:s, s:o}", "op", "save", "record", roll_record_to_json(record)),
                           NULL);
}
