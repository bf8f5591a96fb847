#include "zk/zk_auth.h"

#include <string.h>

#include "base/fs.h"
#include "base/text.h"
#include "zk/zk_internal.h"
#include "zk/znode.h"

static struct {
        char digest[1024];
        struct ACL entries[2];
        struct ACL_vector protected;
} identity;

int zk_auth_configure(const char *digest_file, bool set_acl, struct reason *why)
{
        cleanup_with(buf_donep) struct buf content = {0};
        const char *text;
        int r;

        if (!digest_file || !*digest_file)
                return set_acl ? reason_set(why,
                                            "zookeeper.set.acl needs credentials: set zookeeper.digest.file")
                               : 0;
        r = fs_read_file(digest_file, sizeof(identity.digest) - 1, &content);
        text = buf_cstr(&content);
        if (r < 0 || !text)
                return reason_set(why, "cannot read the ZooKeeper credentials in %s: %s", digest_file,
                                  strerror(r < 0 ? -r : ENOMEM));
        text += text_bom_length(text, SIZE_MAX);
        (void)snprintf(identity.digest, sizeof(identity.digest), "%.*s", (int)strcspn(text, "\r\n"), text);
        if (!strchr(identity.digest, ':'))
                return reason_set(why, "%s must hold one line of the form USER:PASSWORD", digest_file);
        identity.entries[0] = ZOO_CREATOR_ALL_ACL.data[0];
        identity.entries[1] = ZOO_READ_ACL_UNSAFE.data[0];
        identity.protected = (struct ACL_vector){set_acl ? 2 : 0, identity.entries};
        return 0;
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
        return strstr(path, ZNODE_USERS) ? &ZOO_CREATOR_ALL_ACL : &identity.protected;
}
