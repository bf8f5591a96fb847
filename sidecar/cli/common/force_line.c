#include "cli/common/force_line.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/text.h"

#define BACKLOG      8
#define REQUEST_S    5  /* the request follows the connection immediately, and the hook must not stall */
#define RESPONSE_S   10 /* the hook may be waiting for D-Bus */
#define ALONE        'a'
#define HAS_SIDECAR  's'
#define STATUS_BYTES (256 * 1024)
#define OFFER        "forced"

/* A request is one packet: the reason of a force, or a NUL byte for the status. */
static const char *const names[N_FORCE_LISTENERS] = {[FORCE_LINE_HOOK] = "hook",
                                                     [FORCE_LINE_RESTART] = "restart"};

struct force_line {
        int fd;
        struct loop_fd *source;
        const struct force_line_ops *ops; /* NULL for an offer */
        void *userdata;
        char offered[DRAIN_TEXT_MAX];
};

const char *force_line_key(const char *path, const struct sidecar_config *config)
{
        return path ?: config->control_socket;
}

static uint64_t hash(uint64_t h, const char *text)
{
        for (; *text; text++)
                h = (h ^ (unsigned char)*text) * UINT64_C(1099511628211); /* FNV-1a */
        return h;
}

/* Containers on the host's network share its abstract sockets, but not its name. */
static socklen_t address_of(const char *name, const char *key, struct sockaddr_un *ret)
{
        char host[HOST_NAME_MAX + 1] = "", directory[PATH_MAX];
        uint64_t h;
        int n;

        (void)gethostname(host, sizeof(host) - 1); /* without it, the key alone names the line */
        h = hash(UINT64_C(14695981039346656037), host);
        if (key[0] != '/' && getcwd(directory, sizeof(directory)))
                h = hash(hash(h, directory), "/");
        *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
        n = snprintf(ret->sun_path + 1, sizeof(ret->sun_path) - 1, "stepdown-%s-%016" PRIx64, name,
                     hash(h, key));
        return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
}

static int set_timeout(int fd, int option, time_t seconds)
{
        return setsockopt(fd, SOL_SOCKET, option, &(struct timeval){.tv_sec = seconds},
                          sizeof(struct timeval));
}

/* --- the listener --- */

/* Any user can connect to an abstract socket, and force causes an outage. */
static bool is_operator(int fd)
{
        struct ucred who;
        socklen_t len = sizeof(who);

        return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0 &&
               (who.uid == 0 || who.uid == geteuid());
}

static void send_status(int peer, const struct stop_status *status)
{
        json_auto_t *o = status ? drain_status_to_json(status) : NULL;
        cleanup_with(freep) char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;

        if (text) /* without it, the command queries the cluster */
                (void)send(peer, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void serve(const struct force_line *l, int peer)
{
        char raw[DRAIN_TEXT_MAX] = "", reason[DRAIN_TEXT_MAX], response;

        if (!is_operator(peer) || set_timeout(peer, SO_RCVTIMEO, REQUEST_S) < 0 ||
            TEMP_FAILURE_RETRY(recv(peer, raw, sizeof(raw) - 1, 0)) <= 0)
                return;
        if (!raw[0]) {
                send_status(peer, l->ops->status(l->userdata));
                return;
        }
        text_copy(reason, sizeof(reason), raw);
        response = l->ops->force(reason, l->userdata) ? ALONE : HAS_SIDECAR;
        (void)send(peer, &response, 1, MSG_NOSIGNAL | MSG_DONTWAIT); /* the stop is forced either way */
}

static int on_connection(struct loop *loop, int fd, uint32_t events, void *userdata)
{
        cleanup_with(closep) int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
        const struct force_line *l = userdata;

        (void)loop;
        (void)events;
        if (peer >= 0 && l->ops)
                serve(l, peer);
        else if (peer >= 0) /* a hook that misses it asks again */
                (void)send(peer, l->offered, strlen(l->offered), MSG_NOSIGNAL | MSG_DONTWAIT);
        return 0;
}

static int listen_as(struct loop *loop, const char *name, const char *key, const struct force_line *pattern,
                     struct force_line **ret)
{
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        cleanup_with(freep) struct force_line *l = NULL;
        struct sockaddr_un address;
        socklen_t len = address_of(name, key, &address);
        int r;

        if (fd < 0 || bind(fd, (const struct sockaddr *)&address, len) < 0 || listen(fd, BACKLOG) < 0)
                return -errno;
        l = malloc(sizeof(*l));
        if (!l)
                return -ENOMEM;
        *l = *pattern;
        r = loop_add_fd(loop, fd, EPOLLIN, on_connection, l, &l->source);
        if (r < 0)
                return r;
        l->fd = TAKE_FD(fd);
        *ret = TAKE_PTR(l);
        return 0;
}

int force_line_open(struct loop *loop, enum force_listener who, const char *key,
                    const struct force_line_ops *ops, void *userdata, struct force_line **ret)
{
        assert(who < N_FORCE_LISTENERS && ops->force && ops->status);
        return listen_as(loop, names[who], key, &(struct force_line){.ops = ops, .userdata = userdata}, ret);
}

int force_line_offer(struct loop *loop, const char *key, const char *reason, struct force_line **ret)
{
        struct force_line offer = {};

        assert(reason[0]);
        text_copy(offer.offered, sizeof(offer.offered), reason);
        return listen_as(loop, OFFER, key, &offer, ret);
}

struct force_line *force_line_close(struct force_line *l)
{
        if (!l)
                return NULL;
        (void)loop_fd_remove(l->source);
        closep(&l->fd);
        free(l);
        return NULL;
}

/* --- the client --- */

static int connect_to(const char *name, const char *key)
{
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        struct sockaddr_un address;
        socklen_t len = address_of(name, key, &address);

        if (fd < 0 || set_timeout(fd, SO_SNDTIMEO, RESPONSE_S) < 0 ||
            set_timeout(fd, SO_RCVTIMEO, RESPONSE_S) < 0 ||
            connect(fd, (const struct sockaddr *)&address, len) < 0)
                return -1;
        return TAKE_FD(fd);
}

bool force_line_take(const char *key, char ret_reason[DRAIN_TEXT_MAX])
{
        cleanup_with(closep) int fd = connect_to(OFFER, key);
        char raw[DRAIN_TEXT_MAX] = "";

        /* Any user can listen on that name, too. */
        if (fd < 0 || !is_operator(fd) || TEMP_FAILURE_RETRY(recv(fd, raw, sizeof(raw) - 1, 0)) <= 0 ||
            !raw[0])
                return false;
        text_copy(ret_reason, DRAIN_TEXT_MAX, raw);
        return true;
}

bool force_line_is_open(const char *key)
{
        for (size_t i = 0; i < N_FORCE_LISTENERS; i++) {
                cleanup_with(closep) int fd = connect_to(names[i], key);

                if (fd >= 0)
                        return true;
        }
        return false;
}

/* Returns the length of the response, or 0 without one. */
static size_t exchange(enum force_listener who, const char *key, const char *request, char *response,
                       size_t size)
{
        cleanup_with(closep) int fd = connect_to(names[who], key);
        size_t len = request[0] ? strnlen(request, DRAIN_TEXT_MAX - 1) : 1;
        ssize_t n;

        if (fd < 0 || send(fd, request, len, MSG_NOSIGNAL) < 0)
                return 0;
        n = TEMP_FAILURE_RETRY(recv(fd, response, size, 0));
        return n > 0 ? (size_t)n : 0;
}

enum force_result force_line_send(const char *key, const char *reason)
{
        char of_hook = 0, of_restart = 0;

        assert(reason[0]);
        /* The hook comes first, or it could be the one that the forced restart has just started, and end
         * before the caller has reached the sidecar. */
        (void)exchange(FORCE_LINE_HOOK, key, reason, &of_hook, 1);
        (void)exchange(FORCE_LINE_RESTART, key, reason, &of_restart, 1);
        if (of_hook)
                return of_hook == ALONE ? FORCE_REACHES_LONE_HOOK : FORCE_REACHES_HOOK;
        return of_restart == ALONE ? FORCE_REACHES_RESTART : FORCE_FINDS_NO_STOP;
}

int force_line_status(const char *key, struct stop_status *ret)
{
        cleanup_with(freep) char *text = malloc(STATUS_BYTES);

        if (!text)
                return -ENOMEM;
        for (enum force_listener who = 0; who < N_FORCE_LISTENERS; who++) {
                json_auto_t *o = json_loadb(text, exchange(who, key, "", text, STATUS_BYTES), 0, NULL);

                if (o && drain_status_from_json(o, ret) == 0)
                        return 0;
        }
        return -EHOSTUNREACH;
}
