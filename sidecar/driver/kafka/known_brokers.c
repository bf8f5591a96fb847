/* Keeps the addresses of brokers that the cluster has named in state.dir. The hook of a reboot is a new
 * process, and would otherwise know only bootstrap.servers, whose brokers may be down too.
 *
 * The file is {"bootstrap_servers", "cluster_id", "brokers"}, all of them strings. It applies only to the
 * same bootstrap.servers. It is a cache, so one that is missing or invalid changes nothing else. */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/parse.h"
#include "base/text.h"
#include "driver/kafka/kafka.h"

#define FILE_NAME  "known-brokers.json"
#define FILE_BYTES 65536
#define KEPT       8
#define ENOUGH     3 /* with fewer brokers online, those that are down are still needed */

/* Another user could direct this one's credentials to any address. */
static bool find_path(const struct kafka *k, char ret[PATH_MAX])
{
        struct stat st;

        return stat(k->state_dir, &st) == 0 && st.st_uid == geteuid() &&
               !(st.st_mode & (S_IWGRP | S_IWOTH)) &&
               snprintf(ret, PATH_MAX, "%s/" FILE_NAME, k->state_dir) < PATH_MAX;
}

static int append_address(struct buf *list, const char *host, uint16_t port)
{
        char address[HOST_PORT_SIZE];

        format_host_port(host, port, address);
        return buf_printf(list, "%s%s", list->len > 0 ? "," : "", address);
}

void kafka_recall_brokers(struct kafka *k)
{
        cleanup_with(buf_donep) struct buf text = {0};
        json_auto_t *saved = NULL;
        char path[PATH_MAX];

        if (!find_path(k, path) || fs_read_file(path, FILE_BYTES, &text) < 0)
                return;
        saved = json_loadb((const char *)text.data, text.len, 0, NULL);
        if (!json_has_text(saved, "bootstrap_servers", k->bootstrap))
                return;
        text_copy(k->cluster_id, sizeof(k->cluster_id), json_get_text(saved, "cluster_id"));
        (void)!kafka_parse_bootstrap(k, json_get_text(saved, "brokers"));
}

static bool is_registered(const struct kafka_view *v, const struct kafka_address *a)
{
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++)
                if (n->registered && n->port == a->port && strcmp(n->host, a->host) == 0)
                        return true;
        return false;
}

/* The order of `addresses` is stable, so the list changes only if the brokers do. */
static int list_brokers(const struct kafka *k, struct buf *out)
{
        const struct kafka_view *v = &k->round->view;
        int n_online = 0, n_listed = 0, r = 0;

        for (int i = 0; i < k->n_addresses; i++)
                n_online += is_registered(v, &k->addresses[i]);
        /* The newest come first, because a broker's address may have changed. */
        for (int i = k->n_addresses - 1; i >= k->n_configured && n_listed < KEPT; i--) {
                if (n_online >= ENOUGH && !is_registered(v, &k->addresses[i]))
                        continue;
                r |= append_address(out, k->addresses[i].host, k->addresses[i].port);
                n_listed++;
        }
        return r < 0 || !buf_cstr(out) ? -ENOMEM : 0;
}

void kafka_remember_brokers(struct kafka *k)
{
        cleanup_with(buf_donep) struct buf list = {0}, old = {0};
        cleanup_with(freep) char *text = NULL;
        json_auto_t *document = NULL;
        char path[PATH_MAX];

        if (!find_path(k, path) || list_brokers(k, &list) < 0)
                return;
        document = json_pack("{s:s, s:s, s:s}", "bootstrap_servers", k->bootstrap, "cluster_id",
                             k->cluster_id, "brokers", buf_cstr(&list));
        text = json_dumps(document, JSON_COMPACT);
        if (!text || (fs_read_file(path, FILE_BYTES, &old) == 0 && strcmp(buf_cstr(&old) ?: "", text) == 0))
                return;
        (void)!fs_write_atomic(path, text, strlen(text)); /* the next upkeep retries */
}
