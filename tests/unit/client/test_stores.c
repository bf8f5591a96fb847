/* The stores are those of the fuzz corpus, which Java 17 wrote. The test runs in that directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/fs.h"
#include "transport/jks.h"
#include "transport/stores.h"

static struct reason why;

static int load(bool trust, struct tls_settings s)
{
        gnutls_certificate_credentials_t to;
        int r;

        assert_int_equal(gnutls_certificate_allocate_credentials(&to), 0);
        r = trust ? stores_load_trust(&s, to, &why) : stores_load_identity(&s, to, &why);
        gnutls_certificate_free_credentials(to);
        return r;
}

static int trust(const char *path, const char *password)
{
        return load(true, (struct tls_settings){.truststore_location = (char *)path,
                                                .truststore_password = (char *)password});
}

static int identity(const char *path, const char *password, const char *key_password)
{
        return load(false, (struct tls_settings){.keystore_location = (char *)path,
                                                 .keystore_password = (char *)password,
                                                 .key_password = (char *)key_password});
}

static void assert_fails(int r, const char *text)
{
        assert_int_equal(r, -EINVAL);
        assert_non_null(strstr(why.text, text));
}

static void every_certificate_of_a_large_store_is_trusted(void **state)
{
        (void)state;
        assert_int_equal(trust("trust-40.jks", "secret"), 40);
        assert_int_equal(trust("trust-40-aes.p12", "secret"), 40);
        assert_int_equal(trust("trust-33-rc2.p12", "secret"), 33);
        assert_int_equal(trust("trust-33-3des.p12", "secret"), 33);
        assert_int_equal(trust("trust-33-plain.p12", NULL), 33);
}

static void a_jks_trust_store_needs_no_password_but_rejects_a_wrong_one(void **state)
{
        (void)state;
        assert_int_equal(trust("trust-40.jks", NULL), 40);
        assert_int_equal(trust("trust-unicode.jks", "pä€😀"), 1);
        assert_fails(trust("trust-40.jks", "wrong"), "check ssl.truststore.password");
        assert_fails(trust("trust-40-aes.p12", "wrong"), "check ssl.truststore.password");
        assert_fails(trust("trust.jceks", "secret"), "keytool -importkeystore");
}

static void export_to(const char *store, const char *path)
{
        cleanup_with(buf_donep) struct buf pem = {0};

        assert_int_equal(
                stores_export_trust(&(struct tls_settings){.truststore_location = (char *)store}, &pem, &why),
                0);
        assert_int_equal(fs_write_atomic(path, pem.data, pem.len), 0);
}

static void every_ca_file_of_a_directory_is_trusted_and_watched(void **state)
{
        const char *names[] = {"ca.crt.disabled", "ca.crt", "ca-2026.crt"};
        char directory[] = "/tmp/stepdown-stores-XXXXXX", paths[3][64];
        const struct tls_settings settings = {.truststore_location = directory};
        uint64_t stamp;

        (void)state;
        assert_non_null(mkdtemp(directory));
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                (void)snprintf(paths[i], sizeof(paths[i]), "%s/%s", directory, names[i]);
        export_to("key.jks", paths[0]);
        assert_fails(trust(directory, NULL), "no PEM file");
        export_to("trust-40.jks", paths[1]);
        export_to("key.jks", paths[2]);
        assert_int_equal(trust(directory, NULL), 41);

        stamp = stores_stamp(&settings);
        assert_int_equal(truncate(paths[1], 0), 0);
        assert_int_not_equal(stores_stamp(&settings), stamp);
        assert_int_equal(trust(directory, NULL), 1);
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                assert_int_equal(unlink(paths[i]), 0);
        assert_int_equal(rmdir(directory), 0);
}

static void a_jks_key_has_a_password_of_its_own(void **state)
{
        (void)state;
        assert_int_equal(identity("key.jks", "secret", "key-secret"), 1);
        assert_fails(identity("key.jks", "secret", NULL), "check ssl.key.password");
        assert_fails(identity("key.jks", "wrong", "key-secret"), "check ssl.keystore.password");
        assert_int_equal(identity("trust-40.jks", "secret", NULL), 0);
        assert_int_equal(trust("key.jks", "secret"), 1);
}

static void keytools_elliptic_curve_key_is_read_from_pkcs12(void **state)
{
        (void)state;
        assert_int_equal(identity("key.p12", "secret", NULL), 1);
        assert_fails(identity("key.p12", "wrong", NULL), "check ssl.keystore.password");
}

static void a_truncated_jks_store_is_rejected_even_without_its_password(void **state)
{
        cleanup_with(buf_donep) struct buf file = {0};
        struct jks_reader reader;
        struct jks_entry e;

        (void)state;
        assert_int_equal(fs_read_file("key.jks", 65536, &file), 0);
        for (size_t len = 0; len < file.len; len++) {
                int r = jks_open((struct bytes){file.data, len}, NULL, &reader);

                assert_int_equal(r < 0 ? r : jks_next(&reader, &e), -EBADMSG);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_certificate_of_a_large_store_is_trusted),
                cmocka_unit_test(a_jks_trust_store_needs_no_password_but_rejects_a_wrong_one),
                cmocka_unit_test(every_ca_file_of_a_directory_is_trusted_and_watched),
                cmocka_unit_test(a_jks_key_has_a_password_of_its_own),
                cmocka_unit_test(keytools_elliptic_curve_key_is_read_from_pkcs12),
                cmocka_unit_test(a_truncated_jks_store_is_rejected_even_without_its_password),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
