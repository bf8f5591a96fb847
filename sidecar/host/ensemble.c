#include "host/ensemble.h"

#include <netdb.h>
#include <sys/socket.h>

#include "base/json_get.h"
#include "host/model.h"
#include "wire/cursor.h"

#define FRAME_BYTES 8192
#define DATA_OFFSET 20 /* in a response to getData: after xid, zxid, error code and length */
#define ID_OFFSET   8  /* of a new session's ID: after the protocol version and the timeout */

/* Requests in ZooKeeper's client protocol, each after its length. They never vary. */
static const char open_session[] = "\0\0\0\x2c"
                                   "\0\0\0\0"                                    /* protocol version */
                                   "\0\0\0\0\0\0\0\0"                            /* last zxid */
                                   "\0\0\x0f\xa0"                                /* timeout: 4 s */
                                   "\0\0\0\0\0\0\0\0"                            /* session ID */
                                   "\0\0\0\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"; /* password */
static const char get_config[] = "\0\0\0\x1e"
                                 "\0\0\0\1\0\0\0\4" /* xid, getData */
                                 "\0\0\0\x11/zookeeper/config"
                                 "\0"; /* no watch */
static const char close_session[] = "\0\0\0\x08"
                                    "\0\0\0\2\xff\xff\xff\xf5"; /* xid, closeSession */

static int connect_address(const struct addrinfo *a)
{
        const struct timeval limit = {.tv_sec = 1};
        cleanup_with(closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
            connect(fd, a->ai_addr, a->ai_addrlen) < 0)
                return -errno;
        return TAKE_FD(fd);
}

/* NULL if the name does not resolve. */
static struct addrinfo *resolve(const struct ensemble_server *server)
{
        struct addrinfo *found;
        char service[8];

        (void)snprintf(service, sizeof(service), "%u", server->port);
        return getaddrinfo(server->host, service, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) == 0
                       ? found
                       : NULL;
}

static enum server_state ask_address(const struct addrinfo *a, enum place place)
{
        cleanup_with(closep) int fd = connect_address(a);
        char text[1024] = "";

        /* This host is up, so it would refuse the connection if its server had stopped. A server behind a
         * firewall or a full queue may still vote. */
        if (fd == -EINPROGRESS && (place == PLACE_HERE || place == PLACE_LOOPBACK))
                return SERVER_SILENT;
        if (fd == -ECONNREFUSED || fd == -EHOSTUNREACH || fd == -EINPROGRESS)
                return SERVER_DOWN;
        if (fd < 0 || send(fd, "srvr", 4, MSG_NOSIGNAL) != 4 ||
            recv(fd, text, sizeof(text) - 1, MSG_WAITALL) < 0)
                return SERVER_SILENT;
        return ensemble_parse_srvr(text);
}

enum server_state ensemble_ask_server(const struct ensemble_server *server)
{
        struct addrinfo *found = resolve(server);
        enum server_state best = SERVER_DOWN;

        if (!found)
                return SERVER_SILENT;
        for (const struct addrinfo *a = found; a && best < SERVER_OBSERVES; a = a->ai_next) {
                enum server_state state = ask_address(a, server->place);

                best = MAX(best, state);
        }
        freeaddrinfo(found);
        return best;
}

/* Returns the length of the response, or 0. */
static size_t exchange(int fd, const char *request, char response[FRAME_BYTES])
{
        size_t len = 4 + (size_t)load_be32(request);

        if (send(fd, request, len, MSG_NOSIGNAL) != (ssize_t)len || recv(fd, response, 4, MSG_WAITALL) != 4)
                return 0;
        len = load_be32(response);
        return len < FRAME_BYTES && recv(fd, response, len, MSG_WAITALL) == (ssize_t)len ? len : 0;
}

static bool read_voters_at(const struct addrinfo *a, struct ensemble *e)
{
        cleanup_with(closep) int fd = connect_address(a);
        char frame[FRAME_BYTES];
        bool has_data;
        size_t len;

        if (fd < 0 || exchange(fd, open_session, frame) == 0)
                return false;
        len = exchange(fd, get_config, frame);
        /* A response with an error ends before the data's length. */
        has_data = len >= DATA_OFFSET && load_be32(frame + DATA_OFFSET - 4) <= len - DATA_OFFSET;
        if (has_data) {
                frame[DATA_OFFSET + load_be32(frame + DATA_OFFSET - 4)] = '\0';
                ensemble_parse_config(frame + DATA_OFFSET, e);
        }
        (void)exchange(fd, close_session, frame); /* otherwise the session expires */
        return has_data;
}

static bool read_voters(const struct ensemble_server *server, struct ensemble *e)
{
        struct addrinfo *found = resolve(server);
        bool done = false;

        if (!found)
                return false;
        for (const struct addrinfo *a = found; a && !done; a = a->ai_next)
                done = read_voters_at(a, e);
        freeaddrinfo(found);
        for (int i = 0; done && i < e->n_voters; i++)
                e->voters[i].place = address_place(e->voters[i].host);
        return done;
}

/* A server puts the low byte of its own ID into the first byte of every session ID. 0 if it opens none. */
static uint8_t read_id_byte(const struct ensemble_server *server)
{
        struct addrinfo *found = resolve(server);
        uint8_t id_byte = 0;

        if (!found)
                return 0;
        for (const struct addrinfo *a = found; a && id_byte == 0; a = a->ai_next) {
                cleanup_with(closep) int fd = connect_address(a);
                char frame[FRAME_BYTES];

                if (fd < 0 || exchange(fd, open_session, frame) <= ID_OFFSET)
                        continue;
                id_byte = (uint8_t)frame[ID_OFFSET];
                (void)exchange(fd, close_session, frame); /* otherwise the session expires */
        }
        freeaddrinfo(found);
        return id_byte;
}

static bool sees_server_process(void)
{
        json_auto_t *processes = host_processes();

        for (size_t i = 0; i < json_array_size(processes); i++)
                if (json_has_text(json_array_get(processes, i), "kind", "zookeeper"))
                        return true;
        return false;
}

void ensemble_survey(struct ensemble *e, bool with_voters)
{
        if (with_voters && e->n_servers > 0)
                e->has_local_process = sees_server_process();
        for (struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++) {
                s->place = address_place(s->host);
                s->state = ensemble_ask_server(s);
                if (with_voters && s->state >= SERVER_CONCEALED && s->state != SERVER_STANDALONE)
                        with_voters = !read_voters(s, e);
        }
        for (struct ensemble_server *s = e->servers; s < e->servers + e->n_servers; s++) {
                bool is_tunnel = s->place == PLACE_LOOPBACK && s->state == SERVER_VOTES;

                s->id_byte = is_tunnel && ensemble_needs_ids(e) ? read_id_byte(s) : 0;
        }
}
