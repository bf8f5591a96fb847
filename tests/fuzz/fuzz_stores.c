/* Any bytes as a JKS or PKCS#12 store. Java wrote the corpus, with the password "secret". */
#include "fuzz.h"

#include <errno.h>

#include "transport/jks.h"
#include "transport/pkcs12.h"

static int on_element(enum pkcs12_kind kind, struct bytes der, void *userdata)
{
        const struct bytes *store = userdata;

        FUZZ_CHECK(der.len < store->len && (kind != PKCS12_KEY || der.len > 0));
        return der.len > 0 ? der.data[der.len - 1] : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct bytes store = {data, size};
        struct jks_reader reader;
        struct jks_entry e;

        /* Without the password, the digest does not hide the parser from mutations. */
        if (jks_open(store, "secret", &reader) != -EBADMSG)
                FUZZ_CHECK(jks_open(store, NULL, &reader) == 0);
        for (int r = jks_open(store, NULL, &reader); r >= 0 && jks_next(&reader, &e) > 0;) {
                cleanup_with(buf_donep) struct buf key = {0};

                for (size_t i = 0; i < e.n_chain; i++)
                        FUZZ_CHECK(e.chain[i].data > data && e.chain[i].data + e.chain[i].len < data + size);
                if (jks_decrypt_key(&e, "key-secret", &key) == 0)
                        FUZZ_CHECK(key.len < e.protected_key.len);
        }
        FUZZ_CHECK(pkcs12_read(store, "secret", on_element, &store) <= 0);
        return 0;
}
