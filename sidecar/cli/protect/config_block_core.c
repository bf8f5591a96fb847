#include "cli/protect/config_block_core.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "auth/security_settings.h"
#include "base/json_get.h"
#include "base/parse.h"

#define BEGIN         "# BEGIN stepdown protect"
#define END           "# END stepdown protect"
#define GIVEN         " # given"
#define PLAIN         "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/,:@-"
#define BOOTSTRAP_MAX 5

static bool starts_with(const char *text, const char *prefix)
{
        return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* `key: value` or `key: "value"`, and perhaps the mark of a given setting. */
static int read_setting(const char *line, size_t len, struct config_block *b)
{
        size_t key_len = strcspn(line, ":\n");
        const char *at = line + key_len + 1, *end = line + len;
        json_t *into = b->derived, *value;

        while (end > line && isspace((unsigned char)end[-1]))
                end--;
        if (end == line || line[0] == '#')
                return 0;
        if (line[key_len] != ':' || strspn(line, PLAIN) < key_len)
                return -EBADMSG;
        at += strspn(at, " ");
        if (end - at >= (ptrdiff_t)strlen(GIVEN) && starts_with(end - strlen(GIVEN), GIVEN)) {
                end -= strlen(GIVEN);
                into = b->given;
        }
        if (at >= end)
                return -EBADMSG;
        value = *at == '"' ? json_loadb(at, (size_t)(end - at), JSON_DECODE_ANY, NULL)
                           : json_stringn(at, (size_t)(end - at));
        return json_object_setn_new(into, line, key_len, value) < 0 ? -EBADMSG : 0;
}

int config_block_split(const char *text, struct config_block *ret)
{
        size_t n_before = SIZE_MAX;
        bool inside = false;
        int r;

        ret->derived = json_object();
        ret->given = json_object();
        r = ret->derived && ret->given ? 0 : -ENOMEM;
        for (size_t len; r == 0 && *text; text += len) {
                len = strcspn(text, "\n");
                len += text[len] == '\n';
                if (starts_with(text, inside ? END : BEGIN))
                        inside = !inside;
                else
                        r = inside ? read_setting(text, len, ret) : buf_append(&ret->outside, text, len);
                if (inside)
                        n_before = ret->outside.len;
        }
        ret->n_after = ret->outside.len - MIN(n_before, ret->outside.len);
        /* Without its end, the block would swallow the operator's settings. */
        if (r == 0 && inside)
                return -EBADMSG;
        return r == 0 && !buf_cstr(&ret->outside) ? -ENOMEM : r;
}

void config_block_done(struct config_block *b)
{
        buf_done(&b->outside);
        json_decref(TAKE_PTR(b->derived));
        json_decref(TAKE_PTR(b->given));
}

static int write_setting(const char *key, const json_t *value, const char *mark, struct buf *out)
{
        const char *text = json_string_value(value);
        size_t len = strlen(text);
        bool plain = (isalnum((unsigned char)text[0]) || text[0] == '/') && strspn(text, PLAIN) == len &&
                     text[len - 1] != ':';
        cleanup_with(freep) char *quoted = json_dumps(value, JSON_ENCODE_ANY);

        return quoted ? buf_printf(out, "%s: %s%s\n", key, plain ? text : quoted, mark) : -ENOMEM;
}

int config_block_join(const struct config_block *b, const json_t *operators, struct buf *out)
{
        size_t n_before = b->outside.len - b->n_after;
        bool open_line = n_before > 0 && b->outside.data[n_before - 1] != '\n';
        const char *key;
        json_t *value;
        int r = buf_append(out, b->outside.data, n_before);

        r |= buf_printf(out, "%s" BEGIN ", which rewrites this block. Put your own settings outside it.\n",
                        open_line ? "\n" : "");
        json_object_foreach(b->derived, key, value)
        {
                if (!json_object_get(operators, key) && !json_object_get(b->given, key))
                        r |= write_setting(key, value, "", out);
        }
        json_object_foreach(b->given, key, value)
        {
                if (!json_object_get(operators, key))
                        r |= write_setting(key, value, GIVEN, out);
        }
        r |= buf_append_str(out, END "\n");
        if (b->n_after > 0)
                r |= buf_append(out, b->outside.data + n_before, b->n_after);
        return r < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

static int add_server(struct buf *out, const char *address, int *n)
{
        if (*n == BOOTSTRAP_MAX || list_has(buf_cstr(out), ',', address))
                return 0;
        return buf_printf(out, "%s%s", (*n)++ > 0 ? "," : "", address) < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

int config_block_bootstrap(const char *first, const char *previous, const json_t *cluster, struct buf *out)
{
        const json_t *brokers = json_object_get(cluster, "brokers");
        char address[HOST_PORT_SIZE];
        struct wire_str item;
        int n = 0, r = buf_cstr(out) ? add_server(out, first, &n) : -ENOMEM;

        /* After a change of listener, the old addresses would be another listener's too. */
        if (!list_next_item(&previous, ',', &item) || !wire_str_equal(item, first))
                previous = "";
        while (r == 0 && list_next_item(&previous, ',', &item)) {
                (void)snprintf(address, sizeof(address), "%.*s", (int)item.len, item.data);
                r = add_server(out, address, &n);
        }
        for (size_t i = 0; r == 0 && i < json_array_size(brokers); i++) {
                const json_t *b = json_array_get(brokers, i);

                format_host_port(json_get_text(b, "host"), (uint16_t)json_get_int(b, "port", 0), address);
                if (list_has(json_get_text(b, "roles"), ',', "broker") && address[0])
                        r = add_server(out, address, &n);
        }
        return r;
}
