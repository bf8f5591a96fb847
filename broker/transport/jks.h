/* Reads Java's JKS key store format. Any thread. */
#pragma once

#include "base/buf.h"
#include "transport/der.h"

#define JKS_CHAIN_MAX 16

struct jks_reader {
        struct bytes rest;
        uint32_t version, entries_left;
};

/* Points into the store. */
struct jks_entry {
        struct bytes protected_key; /* empty for a trusted certificate */
        struct bytes chain[JKS_CHAIN_MAX];
        size_t n_chain;
};

bool jks_detect(struct bytes store);
/* Verifies the store's digest unless @password is NULL, as Java does.
 * -EKEYREJECTED: a wrong password, or the file was changed; -EBADMSG; -ENOMEM. */
int jks_open(struct bytes store, const char *password, struct jks_reader *ret) must_check;
/* 1: an entry; 0: the end; -EBADMSG. */
int jks_next(struct jks_reader *reader, struct jks_entry *ret) must_check;
/* Fills the empty @out with the entry's key in PKCS#8. -EKEYREJECTED: a wrong password; -EBADMSG; -ENOMEM. */
int jks_decrypt_key(const struct jks_entry *e, const char *password, struct buf *out) must_check;
