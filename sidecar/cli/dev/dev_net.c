#include "cli/dev/dev_net.h"

#include <curl/curl.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/buf.h"
#include "base/json_get.h"
#include "cli/common/admin_ask.h"

/* Below the ephemeral range, so that no outgoing connection takes the port of a stopped broker. */
#define FIRST_PORT    30000
#define N_PORTS       2768
#define PROBE_SECONDS 2
#define BODY_BYTES    (1 << 20)

static struct sockaddr_in loopback(int port)
{
        return (struct sockaddr_in){.sin_family = AF_INET,
                                    .sin_port = htons((uint16_t)port),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* @reuse: succeed despite connections in TIME_WAIT, and despite another reservation. */
static int reserve(int port, int reuse)
{
        cleanup_with(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_in address = loopback(port);
        int on = 1;

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse)) < 0 ||
            bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0)
                return -errno;
        (void)TAKE_FD(fd); /* the open socket is the reservation */
        return 0;
}

int dev_port_reserve(int port)
{
        return reserve(port, true);
}

int dev_port_reserve_any(int *ret)
{
        uint16_t start;
        int r = -EADDRINUSE;

        /* A random start makes it unlikely to take the ports of a stopped cluster. */
        if (getrandom(&start, sizeof(start), 0) < 0)
                return -errno;
        for (int i = 0; i < N_PORTS && r == -EADDRINUSE; i++) {
                int port = FIRST_PORT + (start + i) % N_PORTS;

                r = reserve(port, false);
                if (r == 0)
                        *ret = port;
        }
        return r;
}

bool dev_zookeeper_is_ready(int port)
{
        cleanup_with(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_in address = loopback(port);
        struct timeval timeout = {.tv_sec = PROBE_SECONDS};
        char response[1024] = "";

        /* Unlike "ruok", "srvr" reports a mode only after the data is loaded. */
        return fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0 &&
               setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
               connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
               send(fd, "srvr", 4, MSG_NOSIGNAL) == 4 &&
               recv(fd, response, sizeof(response) - 1, MSG_WAITALL) > 0 && strstr(response, "Mode: ");
}

static size_t on_body(char *data, size_t size, size_t n, void *userdata)
{
        return buf_append(userdata, data, size * n) < 0 ? 0 : size * n;
}

/* NULL unless the request succeeds. */
static json_t *get_json(int port, const char *path)
{
        cleanup_with(buf_donep) struct buf body = {.ceiling = BODY_BYTES};
        CURL *curl = curl_easy_init();
        char url[64];
        bool ok;

        (void)snprintf(url, sizeof(url), "http://127.0.0.1:%d%s", port, path);
        ok = curl && !curl_easy_setopt(curl, CURLOPT_URL, url) &&
             !curl_easy_setopt(curl, CURLOPT_PROXY, "") &&
             !curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L) &&
             !curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L) &&
             !curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)PROBE_SECONDS) &&
             !curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body) &&
             !curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body) && !curl_easy_perform(curl);
        curl_easy_cleanup(curl);
        return ok ? json_loadb((const char *)body.data, body.len, 0, NULL) : NULL;
}

bool dev_broker_is_ready(int admin_port, int n_brokers)
{
        json_auto_t *broker = get_json(admin_port, "/v1/broker"), *cluster = NULL;
        cleanup_with(document_done) struct document d = {0};

        if (json_has_text(broker, "state", "starting") || !broker)
                return false;
        cluster = get_json(admin_port, "/v1/cluster");
        return document_parse(DRIVER_CLUSTER, cluster, &d) == 0 && d.cluster.brokers.n == (size_t)n_brokers &&
               d.cluster.common.freshness == DOC_CURRENT;
}

bool dev_sidecar_is_ready(const char *dir)
{
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/sidecar.sock", dir);
        return fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
}
