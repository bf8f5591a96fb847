#include "mirror/feed_core.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "auth/acl.h"
#include "base/json_get.h"
#include "zk/znode.h"

const struct notification_feed notification_feeds[N_FEEDS] = {
        [FEED_LITERAL] = {ZNODE_ACL_CHANGES, ZNODE_ACL_CHANGES "/acl_changes_"},
        [FEED_PREFIXED] = {ZNODE_ACL_EXTENDED_CHANGES, ZNODE_ACL_EXTENDED_CHANGES "/acl_changes_"},
        [FEED_CONFIGS] = {ZNODE_CONFIG_CHANGES, ZNODE_CONFIG_CHANGE_PREFIX},
};

/* `cversion` counts the children's creations and deletions, but sequence numbers count only the former. */
struct feed_position feed_position_of(int64_t czxid, int32_t cversion, int32_t n_children)
{
        return (struct feed_position){.folder_zxid = czxid, .next = ((int64_t)cversion + n_children) / 2};
}

int64_t feed_count_between(struct feed_position earlier, struct feed_position later)
{
        bool is_replaced = earlier.folder_zxid != 0 && earlier.folder_zxid != later.folder_zxid;
        bool has_overflowed = later.next < earlier.next || earlier.next < 0;

        return is_replaced || has_overflowed ? -1 : later.next - earlier.next;
}

/* Kafka's notifications spell the folder TransactionalId as TRANSACTIONAL_ID. */
static bool is_spelling_of(const char *folder, struct wire_str type)
{
        for (int32_t i = 0; i < type.len; i++)
                if (type.data[i] != '_' &&
                    (!*folder || tolower((unsigned char)type.data[i]) != tolower(*folder++)))
                        return false;
        return !*folder;
}

static int format_acl_path(const char *root, struct wire_str type, struct wire_str name, char **ret)
{
        for (int i = ACL_TOPIC; i < N_ACL_RESOURCES && name.len > 0; i++)
                if (is_spelling_of(acl_resource_names[i], type))
                        return asprintf(ret, "%s/%s/%.*s", root, acl_resource_names[i], name.len, name.data) <
                                               0
                                       ? -ENOMEM
                                       : 0;
        return -EBADMSG;
}

/* "TOPIC:orders" */
static int decode_literal(const char *text, size_t len, char **ret)
{
        const char *colon = memchr(text, ':', len);

        if (!colon || !znode_text_valid(text, len))
                return -EBADMSG;
        return format_acl_path("/kafka-acl", (struct wire_str){text, (int32_t)(colon - text)},
                               (struct wire_str){colon + 1, (int32_t)(text + len - colon - 1)}, ret);
}

static int decode_prefixed(const char *text, size_t len, char **ret)
{
        json_auto_t *o = json_loadb(text, len, 0, NULL);

        return format_acl_path("/kafka-acl-extended/prefixed", wire_str(json_get_text(o, "resourceType")),
                               wire_str(json_get_text(o, "name")), ret);
}

static int decode_config(const char *text, size_t len, char **ret)
{
        cleanup_with(freep) char *entity = NULL;
        int r = znode_config_change_decode(text, len, &entity);

        if (r < 0)
                return r;
        return asprintf(ret, "/config/%s", entity) < 0 ? -ENOMEM : 0;
}

int notification_decode(enum feed_kind kind, const char *text, size_t len, char **ret)
{
        if (kind == FEED_CONFIGS)
                return decode_config(text, len, ret);
        return kind == FEED_LITERAL ? decode_literal(text, len, ret) : decode_prefixed(text, len, ret);
}
