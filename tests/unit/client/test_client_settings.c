#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/fs.h"
#include "client/client_settings.h"
#include "client/command_config.h"
#include "client/identity.h"

#define PROVIDERS                                                                                            \
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nconfig.providers=file, d,env,vault\n"       \
        "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"           \
        "config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"         \
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"          \
        "config.providers.vault.class=com.example.VaultProvider\n"
#define JAAS_OPTS "-Xmx1g -Djava.security.auth.login.config=other"

static struct arena arena;
static struct client_settings s;
static struct reason why;
static struct buf sent;

static void put(const char *name, const char *text)
{
        assert_int_equal(fs_write_atomic(name, text, strlen(text)), 0);
}

static int read_settings(const char *text, const char *java_options)
{
        struct property_file file = {.arena = &arena, .read = property_read_text};

        put("client", text);
        return client_settings_read(&file, "client", java_options, &s, &why);
}

static void assert_fails(const char *text, const char *java_options, const char *message)
{
        assert_int_equal(read_settings(text, java_options), -EINVAL);
        if (!strstr(why.text, message))
                fail_msg("%s", why.text);
}

static void providers_replace_references_once(void **state)
{
        (void)state;
        put("other", "a=first\na=${env:WHO}\n");
        put("password", "secret\n");
        assert_int_equal(setenv("WHO", "alice", 1), 0);
        assert_int_equal(read_settings(PROVIDERS "sasl.username=${env:WHO}-${file:other:a}\n"
                                                 "sasl.password=<${d:.:password}>${x:y}${z}${\n"
                                                 "group.id=${vault:not:needed}\n",
                                       NULL),
                         0);
        assert_string_equal(s.security.username, "alice-${env:WHO}");
        assert_string_equal(s.security.password, "<secret>${x:y}${z}${");
}

static void a_reference_without_a_value_names_its_cause(void **state)
{
        (void)state;
        put("other", "a=1\n");
        assert_fails(PROVIDERS "sasl.password=${file:other:b}", NULL, "sasl.password: other has no key b");
        assert_fails(PROVIDERS "sasl.password=${file:absent:b}", NULL, "cannot read absent");
        assert_fails(PROVIDERS "sasl.password=${file:b}", NULL, "${file:PATH:KEY}");
        assert_fails(PROVIDERS "sasl.password=${env:STEPDOWN_UNSET}", NULL, "STEPDOWN_UNSET is not set");
        assert_fails(PROVIDERS "sasl.password=${vault:a:b}", NULL,
                     "com.example.VaultProvider cannot be used");
        assert_fails("sasl.password=${file:other:a}", NULL, "add file to config.providers");
}

static void a_value_must_be_utf8_but_a_comment_need_not(void **state)
{
        (void)state;
        assert_fails("security.protocol=SASL_SSL\nsasl.password=gr\xfcn", NULL,
                     "sasl.password: the value is not UTF-8");
        assert_int_equal(read_settings("# gr\xfcn\nsecurity.protocol=SASL_SSL\nsasl.password=grün", NULL), 0);
        assert_string_equal(s.security.password, "grün");
}

static void only_kafkas_own_properties_are_latin1(void **state)
{
        struct property_file file = {.arena = &arena, .read = property_read_text};

        (void)state;
        put("other", "a=ü");
        put("client",
            PROVIDERS "config.providers=file,broker\nconfig.providers.broker.class=FileConfigProvider\n"
                      "sasl.password=ü \\u00fc ${file:other:a} ${broker:other:a}");
        assert_int_equal(client_settings_read(&file, "client", NULL, &s, &why), 0);
        assert_string_equal(s.security.password, "ü ü ü Ã¼");
}

static void references_keep_no_copies_and_are_limited(void **state)
{
        cleanup_with(arena_donep) struct arena small = {.limit_bytes = 1 << 20};
        struct property_file file = {.arena = &small, .read = property_read_text};
        cleanup_with(buf_donep) struct buf large = {0}, text = {0};

        (void)state;
        assert_int_equal(buf_printf(&large, "a=x\n%20000s", "") |
                                 buf_append_str(&text, PROVIDERS "sasl.password="),
                         0);
        for (int i = 0; i < 256; i++)
                assert_int_equal(buf_append_str(&text, "${file:other:a}"), 0);
        put("other", buf_cstr(&large));
        put("client", buf_cstr(&text));
        assert_int_equal(client_settings_read(&file, "client", NULL, &s, &why), 0);
        assert_int_equal(strspn(s.security.password, "x"), 256);
        assert_int_equal(buf_append_str(&text, "${file:other:a}"), 0);
        assert_fails(buf_cstr(&text), NULL, "more than 256 references");
}

static void a_jaas_file_yields_the_entry_of_the_section_and_mechanism(void **state)
{
        char value[JAAS_WORD_SIZE];

        (void)state;
        put("other", "\xef\xbb\xbf/* KafkaClient { Old required; }; */\r\n"
                     "KafkaServer{a.PlainLoginModule required username=\"server\";};\r\n"
                     "KafkaClient { // two modules\r\n"
                     "  a.PlainLoginModule required username=\"plain\" password=\"};//\\\"\\t\\101\";\r\n"
                     "  a.Krb5LoginModule required useKeyTab=true /* c */ keyTab=\"${dir}/k${x}\"\r\n"
                     "  serviceName=kafka;\r\n};\r\n");
        assert_int_equal(read_settings("security.protocol=SASL_SSL", JAAS_OPTS " -Ddir=/a -Ddir=/b"), 0);
        assert_string_equal(s.kerberos.keytab, "/b/k${x}");
        assert_string_equal(s.kerberos.service, "kafka");
        assert_int_equal(read_settings("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN", JAAS_OPTS), 0);
        assert_int_equal(jaas_option(s.security.jaas, "", "password", value), 1);
        assert_string_equal(value, "};//\"\tA");
        assert_int_equal(
                read_settings("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nstepdown.jaas.file=other\n"
                              "stepdown.jaas.section=internal.KafkaServer,KafkaServer",
                              "-Djava.security.auth.login.config=absent"),
                0);
        assert_int_equal(jaas_option(s.security.jaas, "", "username", value), 1);
        assert_string_equal(value, "server");
}

static void a_jaas_file_matters_only_without_other_credentials(void **state)
{
        (void)state;
        put("other", "KafkaServer { A required; };");
        assert_fails("security.protocol=SASL_SSL", JAAS_OPTS, "other has no section KafkaClient");
        put("other", "KafkaClient {\n A required\n a=1\n};");
        assert_fails("security.protocol=SASL_SSL", JAAS_OPTS, "other is malformed at line 4");
        put("other", "KafkaClient { Krb5LoginModule required a=\"\xfc\"; };");
        assert_fails("security.protocol=SASL_SSL", JAAS_OPTS, "other is not UTF-8 at line 1");
        assert_int_equal(read_settings("security.protocol=SSL", JAAS_OPTS), 0);
        assert_int_equal(read_settings("security.protocol=SASL_SSL\nsasl.jaas.config=A required;", JAAS_OPTS),
                         0);
        assert_int_equal(read_settings("security.protocol=SASL_SSL\nsasl.username=a", JAAS_OPTS), 0);
}

static int record(struct sasl_channel *ch, struct wire_bytes token, struct wire_bytes *ret)
{
        (void)ch;
        *ret = (struct wire_bytes){0};
        sent.len = 0;
        return buf_append(&sent, token.data, (size_t)token.len);
}

static void assert_next_password(const char *password)
{
        cleanup_with(identity_unrefp) struct identity *before = identity_get(), *id = NULL;

        before->refresh();
        id = identity_get();
        assert_int_equal(id->protocol, PROTOCOL_SASL_PLAINTEXT);
        assert_int_equal(id->sasl->run(id->sasl, &(struct sasl_channel){.exchange = record}), 0);
        assert_string_equal(buf_cstr(&sent) + strlen("-u-"), password);
}

static void changed_secrets_apply_and_a_broken_file_keeps_the_previous_ones(void **state)
{
        (void)state;
        put("other", "p=old");
        put("client", PROVIDERS "sasl.username=u\nsasl.password=${file:other:p}");
        assert_int_equal(command_config_load("client", &why), 0);
        assert_next_password("old");
        put("other", "p=new");
        assert_next_password("new");
        put("other", "");
        assert_next_password("new");
        put("client", "");
        assert_next_password("new");
        put("client", PROVIDERS "sasl.username=u\nsasl.password=newest");
        assert_next_password("newest");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(providers_replace_references_once),
                cmocka_unit_test(a_reference_without_a_value_names_its_cause),
                cmocka_unit_test(a_value_must_be_utf8_but_a_comment_need_not),
                cmocka_unit_test(only_kafkas_own_properties_are_latin1),
                cmocka_unit_test(references_keep_no_copies_and_are_limited),
                cmocka_unit_test(a_jaas_file_yields_the_entry_of_the_section_and_mechanism),
                cmocka_unit_test(a_jaas_file_matters_only_without_other_credentials),
                cmocka_unit_test(changed_secrets_apply_and_a_broken_file_keeps_the_previous_ones),
        };
        char directory[] = "/tmp/stepdown-settings-XXXXXX";
        int r;

        if (!mkdtemp(directory) || chdir(directory) < 0)
                return 1;
        r = cmocka_run_group_tests(tests, NULL, NULL);
        return r || unlink("client") < 0 || unlink("other") < 0 || unlink("password") < 0 ||
               rmdir(directory) < 0;
}
