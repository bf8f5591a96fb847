#include "zk/zk_auth.h"

#include <gnutls/crypto.h>
#include <string.h>

#include "base/fs.h"
#include "zk/zk_internal.h"
#include "zk/znode.h"

#define DIGEST_SIZE    1024
#define HASH_MAX_BYTES 64

/* A server hashes passwords with SHA-1 unless its digestAlg says otherwise, and clients cannot query that. */
static const gnutls_digest_algorithm_t algorithms[] = {GNUTLS_DIG_SHA1, GNUTLS_DIG_SHA256,
                                                       GNUTLS_DIG_SHA3_256, GNUTLS_DIG_SHA512};
#define N_ALGORITHMS (sizeof(algorithms) / sizeof(algorithms[0]))

static struct {
        char digest[DIGEST_SIZE];
        char ids[N_ALGORITHMS][DIGEST_SIZE + 2 * HASH_MAX_BYTES]; /* USER:BASE64(HASH) */
        struct ACL entries[N_ALGORITHMS + 1];
        struct ACL_vector protected, secret;
} identity;

/* The `auth` scheme would grant access to every identity of the session. Behind a TLS tunnel, that includes
 * the tunnel's certificate, which all users of the host share. */
static int build_acls(struct reason *why)
{
        static char scheme[] = "digest";
        int user_len = (int)strcspn(identity.digest, ":");

        for (size_t i = 0; i < N_ALGORITHMS; i++) {
                unsigned char bytes[HASH_MAX_BYTES];
                gnutls_datum_t hash = {bytes, gnutls_hash_get_len(algorithms[i])}, text;
                int r = gnutls_hash_fast(algorithms[i], identity.digest, strlen(identity.digest), bytes);

                if (r == 0)
                        r = gnutls_base64_encode2(&hash, &text);
                if (r != 0)
                        return reason_set(why, "cannot hash the ZooKeeper password: %s", gnutls_strerror(r));
                (void)snprintf(identity.ids[i], sizeof(identity.ids[i]), "%.*s:%.*s", user_len,
                               identity.digest, (int)text.size, (const char *)text.data);
                gnutls_free(text.data);
                identity.entries[i] = (struct ACL){ZOO_PERM_ALL, {scheme, identity.ids[i]}};
        }
        identity.entries[N_ALGORITHMS] = ZOO_READ_ACL_UNSAFE.data[0];
        identity.secret = (struct ACL_vector){N_ALGORITHMS, identity.entries};
        identity.protected = (struct ACL_vector){N_ALGORITHMS + 1, identity.entries};
        return 0;
}

int zk_auth_configure(const char *digest_file, bool set_acl, struct reason *why)
{
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text;
        int r;

        if (!digest_file || !*digest_file)
                return set_acl ? reason_set(why,
                                            "zookeeper.set.acl needs credentials: set zookeeper.digest.file")
                               : 0;
        r = fs_read_text(digest_file, sizeof(identity.digest) - 1, &content);
        text = buf_cstr(&content);
        if (r < 0)
                return reason_set(why, "cannot read the ZooKeeper credentials in %s: %s", digest_file,
                                  fs_text_error(r));
        (void)snprintf(identity.digest, sizeof(identity.digest), "%.*s", (int)strcspn(text, "\r\n"), text);
        if (!strchr(identity.digest, ':'))
                return reason_set(why, "%s must hold one line of the form USER:PASSWORD", digest_file);
        return set_acl ? build_acls(why) : 0;
}

const char *zk_auth_digest(void)
{
        return identity.digest;
}

/* As in Kafka, anyone may read everything but credentials. */
const struct ACL_vector *zk_auth_acl(const char *path)
{
        if (identity.protected.count == 0)
                return &ZOO_OPEN_ACL_UNSAFE;
        return strstr(path, ZNODE_USERS) ? &identity.secret : &identity.protected;
}
