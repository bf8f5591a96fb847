/* The client's mechanisms. SCRAM runs against Cyrus SASL's server, and OAUTHBEARER against a fake broker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <semaphore.h>
#include <sys/socket.h>

#include "auth/sasl.h"
#include "client/identity.h"
#include "client/login.h"
#include "client/oauth_token.h"

#define JWT_UNTIL_1060 "e30.eyJleHAiOjEwNjB9.c2ln"

static struct reason why;
static int64_t now_ms;
static struct {
        struct sasl_exchange *server;
        int32_t iterations;
        bool forges_signature;
        const char *challenge;
        char first_message[256];
        int n_messages;
} peer;

int64_t __wrap_clock_boot_ms(void); // NOLINT(bugprone-reserved-identifier)
int64_t __wrap_clock_boot_ms(void)  // NOLINT(bugprone-reserved-identifier)
{
        return now_ms;
}

static bool find_scram(void *userdata, const char *user, enum sasl_mechanism m, struct scram_credential *ret)
{
        const struct wire_bytes salt = wire_str_as_bytes(wire_str("salt"));
        uint8_t salted[SCRAM_KEY_MAX_BYTES];
        char text[SCRAM_TEXT_SIZE];

        (void)userdata;
        return strcmp(user, "a,b=c") == 0 &&
               scram_salt_password(m, "secret", salt, peer.iterations, salted) == 0 &&
               scram_format(m, salt, (struct wire_bytes){salted, (int32_t)scram_key_bytes(m)},
                            peer.iterations, text) == 0 &&
               scram_parse(text, ret) == 0;
}

static int ask_cyrus(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret)
{
        int r = sasl_exchange_step(peer.server, token, ret);

        (void)ch;
        if (r == 1 && peer.forges_signature)
                ((uint8_t *)ret->data)[5] ^= 1;
        return MIN(r, 0);
}

/* The client's error, or "". */
static const char *scram(enum sasl_mechanism m, const char *password, int32_t iterations, bool forges)
{
        const struct security_settings s = {.mechanism = (char *)sasl_mechanism_names[m],
                                            .username = (char *)"a,b=c",
                                            .password = (char *)password};
        struct sasl_channel ch = {.exchange = ask_cyrus};
        struct sasl_login *login;
        int r;

        assert_int_equal(sasl_library_init(1U << m, &why), 0);
        peer.server = sasl_exchange_serve(m, &(struct sasl_users){.find_scram = find_scram});
        peer.iterations = iterations;
        peer.forges_signature = forges;
        assert_int_equal(sasl_password_new(&s, &login, &why), 0);
        r = login->run(login, &ch);
        login->free(login);
        sasl_exchange_free(peer.server);
        why = ch.why;
        return r == 0 ? "" : why.text;
}

static void scram_authenticates_both_sides(void **state)
{
        (void)state;
        for (enum sasl_mechanism m = SASL_SCRAM_SHA_256; m <= SASL_SCRAM_SHA_512; m++) {
                assert_string_equal(scram(m, "secret", 4096, false), "");
                assert_non_null(strstr(scram(m, "wrong", 4096, false), "wrong user name or password"));
                assert_non_null(strstr(scram(m, "secret", 4096, true), "did not prove"));
                assert_non_null(strstr(scram(m, "secret", 4095, false), "challenge is invalid"));
        }
}

static int64_t lifetime_of(const char *text)
{
        struct oauth_token token;

        if (oauth_token_parse(text, 1000000, &token, &why) < 0)
                return -1;
        free(token.text);
        return token.lifetime_ms;
}

static void a_token_lives_until_the_earlier_of_its_limits(void **state)
{
        (void)state;
        assert_int_equal(lifetime_of(JWT_UNTIL_1060 "\r\n"), 60000);
        assert_int_equal(lifetime_of("{\"access_token\":\"" JWT_UNTIL_1060 "\",\"expires_in\":90}"), 60000);
        assert_int_equal(lifetime_of("{\"access_token\":\"" JWT_UNTIL_1060 "\",\"expires_in\":\"30\"}"),
                         30000);
        assert_int_equal(lifetime_of("opaque"), 0);
        assert_int_equal(lifetime_of("two words"), -1);
        assert_int_equal(lifetime_of("a\1b"), -1);
        assert_int_equal(lifetime_of("{\"error\":\"denied\"}"), -1);
}

static int fake_broker(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret)
{
        (void)ch;
        if (peer.n_messages++ == 0)
                (void)snprintf(peer.first_message, sizeof(peer.first_message), "%.*s", token.len, token.data);
        *ret = wire_str_as_bytes(wire_str(peer.challenge ?: ""));
        return 0;
}

/* Logs in at @at_ms, while the command would print @available. @expected NULL: the login fails. */
static void assert_presents(struct sasl_login *login, int64_t at_ms, const char *available,
                            const char *expected)
{
        struct sasl_channel ch = {.exchange = fake_broker};
        char message[256];

        now_ms = at_ms;
        peer.n_messages = 0;
        assert_int_equal(setenv("TOKEN", available, 1), 0);
        assert_int_equal(login->run(login, &ch), expected ? 0 : -EINVAL);
        why = ch.why;
        (void)snprintf(message, sizeof(message), "n,,\1auth=Bearer %s\1pool=p\1\1", expected ?: "");
        if (expected)
                assert_string_equal(peer.first_message, message);
}

static void a_token_is_renewed_at_half_life_and_outlasts_a_failing_source(void **state)
{
        const struct oauth_settings s = {
                .command =
                        (char *)"[ $TOKEN ] && printf '{\"access_token\":\"%s\",\"expires_in\":100}' $TOKEN",
                .jaas = "Module required extension_pool=p;"};
        struct sasl_login *login;

        (void)state;
        assert_int_equal(sasl_oauth_new(&s, &login, &why), 0);
        assert_presents(login, 0, "a", "a");
        assert_presents(login, 49999, "b", "a");
        assert_presents(login, 50000, "b", "b");
        assert_presents(login, 149999, "", "b");
        assert_presents(login, 150000, "", NULL);
        assert_non_null(strstr(why.text, "exited with status 1"));
        peer.challenge = "{\"status\":\"invalid_token\"}";
        assert_presents(login, 150099, "c", NULL);
        assert_non_null(strstr(why.text, "invalid_token"));
        peer.challenge = NULL;
        assert_presents(login, 150099, "d", "d");
        login->free(login);
}

static void a_failing_source_and_rejected_tokens_each_back_off(void **state)
{
        const struct oauth_settings s = {.command = (char *)"[ $TOKEN ] && echo $TOKEN",
                                         .extensions = (char *)"pool=p"};
        struct sasl_login *login;

        (void)state;
        assert_int_equal(sasl_oauth_new(&s, &login, &why), 0);
        assert_presents(login, 0, "", NULL);
        assert_presents(login, 100, "", NULL);
        assert_presents(login, 299, "a", NULL);
        assert_non_null(strstr(why.text, "exited with status 1"));
        assert_presents(login, 300, "a", "a");
        peer.challenge = "invalid";
        assert_presents(login, 1000, "b", NULL);
        assert_presents(login, 1000, "c", NULL);
        peer.challenge = NULL;
        assert_presents(login, 2999, "d", "c");
        assert_presents(login, 3000, "d", "d");
        login->free(login);
}

static struct identity *install(bool keep_previous)
{
        struct identity *id;

        assert_int_equal(identity_new(&(struct security_settings){0}, &id, &why), 0);
        identity_install(id, keep_previous);
        return id;
}

static void assert_candidates(const struct identity *first, const struct identity *second)
{
        cleanup_with(identities_done) struct identities list = {0};

        identities_for_login(&list);
        assert_int_equal(list.n, second ? 2 : 1);
        assert_ptr_equal(list.items[0], first);
        assert_ptr_equal(list.items[1], second);
}

static void settings_that_worked_remain_until_a_week_after_newer_ones_did(void **state)
{
        const int64_t week_ms = (int64_t)7 * 24 * 3600 * 1000;
        struct identity *old = install(false), *fresh = NULL;

        (void)state;
        for (int i = 0; i < 2 * IDENTITIES_MAX; i++)
                fresh = install(true);
        assert_candidates(fresh, old);
        identity_record(fresh, false);
        assert_candidates(old, fresh);
        now_ms += 2 * week_ms;
        assert_candidates(fresh, old);
        identity_record(fresh, true);
        now_ms += week_ms - 1;
        assert_candidates(fresh, old);
        now_ms++;
        assert_candidates(fresh, NULL);
}

static sem_t entered, released;

static void block(void)
{
        (void)sem_post(&entered);
        (void)sem_wait(&released);
}

static void cancelling_does_not_wait_for_a_blocked_login(void **state)
{
        const struct security_settings s = {.protocol = (char *)"PLAINTEXT"};
        struct identity *id;
        struct login *l;
        int pair[2], done_fd;
        char byte;

        (void)state;
        assert_true(sem_init(&entered, 0, 0) == 0 && sem_init(&released, 0, 0) == 0);
        assert_int_equal(identity_new(&s, &id, &why), 0);
        id->refresh = block;
        identity_install(id, false);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        assert_int_equal(login_start(pair[0], "host", "client", NULL, &l, &done_fd), 0);
        assert_int_equal(sem_wait(&entered), 0);
        assert_non_null(strstr(login_stall(l), "client.properties"));

        login_cancel(l);
        assert_int_equal(read(pair[1], &byte, 1), 0);
        assert_int_equal(sem_post(&released), 0);
        closep(&pair[1]);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(scram_authenticates_both_sides),
                cmocka_unit_test(a_token_lives_until_the_earlier_of_its_limits),
                cmocka_unit_test(a_token_is_renewed_at_half_life_and_outlasts_a_failing_source),
                cmocka_unit_test(a_failing_source_and_rejected_tokens_each_back_off),
                cmocka_unit_test(settings_that_worked_remain_until_a_week_after_newer_ones_did),
                cmocka_unit_test(cancelling_does_not_wait_for_a_blocked_login),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
