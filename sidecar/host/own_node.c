#include "host/own_node.h"

#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "client/command_config.h"
#include "host/client_core.h"
#include "host/model.h"
#include "host/server_expand.h"

void own_node_done(struct own_node *own)
{
        json_decref(own->process);
        json_decref(own->environment);
        json_decref(own->settings);
        *own = (struct own_node){0};
}

static bool describe(json_t *process, struct own_node *ret)
{
        json_auto_t *written = NULL;
        char hostname[256] = "";
        struct reason why;

        /* Another user's process could name a file that only this user may read, or one that blocks. */
        if (!host_is_kafka(process) || json_get_int(process, "uid", -1) != geteuid() ||
            kafka_process_settings(process, &written, &why) < 0)
                return false;
        ret->pid = json_get_int(process, "pid", 0);
        ret->process = json_incref(process);
        ret->environment = kafka_process_environment(process);
        return server_settings_expand(written, ret->environment, process, &ret->settings, &why) == 0 &&
               gethostname(hostname, sizeof(hostname) - 1) == 0 &&
               server_node_derive(ret->settings, hostname, &ret->node, &why) == 0;
}

static bool has_port(const struct server_node *node, uint16_t port)
{
        char host[256];
        uint16_t own_port;

        return parse_host_port(node->address, host, &own_port) == 0 && own_port == port;
}

static bool may_be(const struct server_node *node, int32_t id)
{
        return id >= 0 && node->id >= 0 ? node->id == id : node->is_broker;
}

bool own_node_find(int32_t id, uint16_t port, struct own_node *ret)
{
        json_auto_t *processes = host_processes();

        for (size_t i = 0; i < json_array_size(processes) && !has_port(&ret->node, port); i++) {
                struct own_node found = {0};

                if (describe(json_array_get(processes, i), &found) && may_be(&found.node, id) &&
                    (ret->pid == 0 || has_port(&found.node, port))) {
                        own_node_done(ret);
                        *ret = found;
                } else {
                        own_node_done(&found);
                }
        }
        return ret->pid != 0;
}

bool own_node_controller(const struct own_node *own, struct server_node *ret)
{
        char hostname[256] = "";

        return gethostname(hostname, sizeof(hostname) - 1) == 0 &&
               server_controller_derive(own->settings, hostname, ret);
}

int own_node_identity(const struct own_node *own, const struct server_node *listener, struct identity **ret,
                      struct reason *why)
{
        cleanup_with(freep) char *source =
                server_command_path(own->process, json_get_text(own->process, "properties"));
        const struct client_source from = {listener, own->settings, own->process, own->environment, source};
        cleanup_with(buf_donep) struct buf text = {0}, shown = {0};
        cleanup_with(closep) int fd = memfd_create("stepdown-client", MFD_CLOEXEC);
        char path[32];

        reason_format(why, "out of memory");
        if (!source || fd < 0 || client_derive(&from, &text, &shown, why) < 0 ||
            fs_write_full(fd, text.data, text.len) < 0)
                return -EINVAL;
        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        return command_config_read(path, ret, why);
}

bool own_node_is_renewed(const struct own_node *own, const struct server_node *listener)
{
        cleanup_with(identity_unrefp) struct identity *id = NULL;
        struct server_node without_sasl = *listener;
        struct reason ignored;
        int64_t expiry_s;

        (void)snprintf(without_sasl.protocol, sizeof(without_sasl.protocol), "SSL");
        if (own_node_identity(own, &without_sasl, &id, &ignored) < 0)
                return false;
        expiry_s = tls_context_expiry_s(id->tls);
        /* Kafka tests this key store against its trust store when it starts. */
        return expiry_s > time(NULL) &&
               tls_context_check(id->tls, &(struct tls_demands){.shares_trust_store = true}, &ignored) == 0;
}
