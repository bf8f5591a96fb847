/* What `stepdown protect` and `stepdown doctor` read: server.properties, a command line, a unit file, the
 * block in sidecar.yaml, and a report. */
#include <string.h>

#include "host/client_core.h"
#include "cli/protect/config_block_core.h"
#include "doctor/findings.h"
#include "fuzz.h"
#include "host/cgroup_core.h"
#include "host/model_core.h"
#include "host/stop_commands_core.h"
#include "host/unit_core.h"

static void derive_client(char *text)
{
        cleanup_with(buf_donep) struct buf out = {0}, shown = {0}, list = {0};
        json_auto_t *settings = NULL, *command = json_pack("{s:s, s:s}", "jaas", "j", "cwd", "/"),
                    *written = NULL;
        struct server_node node;
        struct reason why;

        if (server_settings_parse(text, &settings, &why) < 0 ||
            server_node_derive(settings, "host", &node, &why) < 0)
                return;
        FUZZ_CHECK(node.is_broker == (node.address[0] != '\0'));
        FUZZ_CHECK(config_block_bootstrap(node.address, server_setting(settings, "previous", ""), NULL,
                                          &list) == 0);
        if (client_derive(&(struct client_source){&node, settings, command, settings, "/s"}, &out, &shown,
                          &why) < 0 ||
            out.len == 0)
                return;
        /* No value may break out of its line and change the protocol. */
        FUZZ_CHECK(server_settings_parse((char *)out.data, &written, &why) == 0);
        FUZZ_CHECK(strcmp(server_setting(written, "security.protocol", ""), node.protocol) == 0);
}

static void rewrite_block(const char *text)
{
        cleanup_with(config_block_done) struct config_block first = {0}, second = {0};
        cleanup_with(buf_donep) struct buf out = {0};

        if (config_block_split(text, &first) < 0 || config_block_join(&first, NULL, &out) < 0)
                return;
        FUZZ_CHECK(config_block_split(buf_cstr(&out), &second) == 0);
        FUZZ_CHECK(json_equal(first.given, second.given));
        FUZZ_CHECK(strncmp(buf_cstr(&second.outside), buf_cstr(&first.outside), first.outside.len) == 0);
}

static void read_commands(const char *text)
{
        json_auto_t *values = json_array(), *words = json_array(),
                    *unit = json_pack("{s:[O], s:[{s:o}]}", "ExecStop", words, "Files", "text",
                                      json_string_nocheck(text));
        struct reason why;

        FUZZ_CHECK(stop_commands_check(unit, &why) == 0 || why.text[0]);
        FUZZ_CHECK(unit_file_values(text, "ExecStop", values) == 0);
        for (size_t i = 0; i < json_array_size(values); i++)
                FUZZ_CHECK(!strchr(json_string_value(json_array_get(values, i)), '\n'));
        for (size_t len; *text; text += len + (text[len] != '\0')) {
                len = strcspn(text, " ");
                (void)json_array_append_new(words, json_stringn_nocheck(text, len));
        }
        json_decref(server_command_parse(words, true));
        json_decref(host_process_parse(words));
        FUZZ_CHECK(!unit_hook_config(unit) || unit_find_hook(unit) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
        static struct findings findings;
        cleanup_with(freep) char *text = strndup((const char *)data, len);
        json_auto_t *report = json_loadb((const char *)data, len, 0, NULL);
        char unit[UNIT_NAME_SIZE];

        findings.n = 0;
        if (findings_merge(&findings, report) == 0)
                json_decref(findings_to_json(&findings));
        if (!text)
                return 0;
        FUZZ_CHECK(!cgroup_find_unit(text, unit) || !strpbrk(unit, "/\n"));
        rewrite_block(text);
        read_commands(text);
        derive_client(text);
        return 0;
}
