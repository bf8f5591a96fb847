#include "cli/kafka/cluster_roster.h"

#include <errno.h>

#include "base/replication_core.h"
#include "cli/kafka/placement.h"
#include "zk/znode_roster.h"

/* Apache Kafka's controller keeps no roster, so an earlier term's can be of any age. */
static int read_stored(struct cluster *c, struct roster *roster, int32_t *min_isr)
{
        static const char *const paths[] = {ZNODE_ROSTER, ZNODE_CONTROLLER_EPOCH};
        struct znode_roster z;
        struct zk_value v[2];
        int32_t epoch;
        int r = zk_admin_get_all(c->zk, paths, 2, &c->arena, v);

        if (r < 0 || v[0].r < 0 || v[1].r < 0)
                return r;
        r = znode_epoch_decode(v[1].data, v[1].len, &epoch)
                    ?: znode_roster_decode(v[0].data, v[0].len, 0, &z);
        if (r != 0)
                return r == -EBADMSG ? 0 : r;
        if (z.controller_epoch != epoch)
                roster_done(&z.roster);
        *roster = z.roster;
        *min_isr = z.min_isr;
        return 0;
}

static int read_min_isr(struct cluster *c, const char *topic, int32_t *min_isr)
{
        cleanup_with(znode_config_done) struct znode_config config = {0};
        char path[ZNODE_PATH_SIZE];
        struct zk_value v;
        int r;

        znode_path_topic_config(topic, path);
        r = zk_admin_get(c->zk, path, &c->arena, &v) ?: znode_config_decode(v.data, v.len, &config);
        /* If the setting is unknown, only serving brokers are sure to meet it. */
        *min_isr = r == -EBADMSG ? INT32_MAX : znode_roster_min_isr(&config, *min_isr);
        return r == -ENOENT || r == -EBADMSG ? 0 : r;
}

int cluster_roster_read(struct cluster *c, const struct metadata_response *m, const char *topic,
                        const struct znode_config *config, struct roster *roster, int32_t *ret_min_isr)
{
        int32_t min_isr = 1;
        int r = read_stored(c, roster, &min_isr);

        if (r == 0 && !config)
                r = read_min_isr(c, topic, &min_isr);
        /* The registrations may be newer than the controller's last write. */
        for (int32_t i = 0; i < roster->n; i++)
                if (!cluster_is_live(m, roster->items[i].broker))
                        roster->items[i].presence = PRESENCE_OFFLINE;
        for (int32_t i = 0; r == 0 && i < m->brokers.n; i++) {
                const struct roster_entry *e = roster_find(roster, m->brokers.items[i].node_id);

                if (!e || e->presence == PRESENCE_OFFLINE)
                        r = placement_admit(roster, m, m->brokers.items[i].node_id);
        }
        if (r == 0)
                *ret_min_isr = config ? znode_roster_min_isr(config, min_isr) : min_isr;
        return r;
}

int cluster_roster_default_factor(struct cluster *c, int32_t *ret)
{
        cleanup_with(znode_config_done) struct znode_config remembered = {0};
        struct zk_value v;
        int r = zk_admin_get(c->zk, ZNODE_REMEMBERED, &c->arena, &v)
                        ?: znode_config_decode(v.data, v.len, &remembered);

        if (r < 0 && r != -ENOENT && r != -EBADMSG)
                return r;
        *ret = znode_roster_factor(&remembered, REPLICATION_UNSET);
        return 0;
}
