/* Any bytes as a client.properties, the file that it names, and $KAFKA_OPTS, separated by form feeds. The
 * same parts serve as an access token and as a broker's SASL challenges. No file is opened and no command
 * runs. */
#include "fuzz.h"

#include "client/client_settings.h"
#include "client/oauth_token.h"

static const char *parts[3];
static size_t next_part;

static int read_part(const char *path, struct arena *arena, char **ret, struct reason *why)
{
        const char *text = parts[strcmp(path, "client.properties") != 0];

        *ret = arena_strndup(arena, text, strlen(text));
        return *ret ? 0 : reason_set(why, "out of memory");
}

static int challenge(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret)
{
        static char text[1024];
        const char *nonce = memmem(token.data, (size_t)token.len, ",r=", 3);

        (void)ch;
        /* A mutation cannot guess SCRAM's nonce. */
        (void)snprintf(text, sizeof(text), "%.*s%s", nonce && next_part == 0 ? 34 : 0, nonce ? nonce + 1 : "",
                       parts[next_part]);
        next_part++;
        *ret = wire_str_as_bytes(wire_str(text));
        return 0;
}

static int log_in(struct sasl_login *login)
{
        struct sasl_channel ch = {.exchange = challenge};
        int r;

        next_part = 0;
        r = login->run(login, &ch);
        login->free(login);
        return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        const struct security_settings scram = {
                .mechanism = (char *)"SCRAM-SHA-256", .username = (char *)"u", .password = (char *)"p"};
        cleanup_with(freep) char *text = strndup(size > 0 ? (const char *)data : "", size);
        cleanup_with(arena_donep) struct arena arena = {.limit_bytes = 16 << 20};
        struct property_file file = {.arena = &arena, .read = read_part};
        struct client_settings s;
        struct oauth_token token;
        struct sasl_login *login;
        struct reason why;
        char *rest = text;

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
                parts[i] = strsep(&rest, "\f") ?: "";
        if (client_settings_read(&file, "client.properties", parts[2], &s, &why) == 0) {
                s.oauth.command = NULL;
                s.oauth.token = (char *)"token";
                if (sasl_oauth_new(&s.oauth, &login, &why) == 0)
                        FUZZ_CHECK((log_in(login) == 0) == !parts[0][0]);
        }
        if (oauth_token_parse(parts[0], 1000000, &token, &why) == 0) {
                FUZZ_CHECK(token.text[0] && !strpbrk(token.text, "\1 \n") && token.lifetime_ms >= 0);
                free(token.text);
        }
        FUZZ_CHECK(sasl_password_new(&scram, &login, &why) == 0 && log_in(login) < 0);
        return 0;
}
