#include "cli/drain/force_line.h"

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

#define BACKLOG     8
#define REQUEST_S   1  /* the request follows the connection immediately, and the hook must not stall */
#define RESPONSE_S  10 /* the hook may be waiting for D-Bus */
#define ALONE       'a'
#define HAS_SIDECAR 's'

struct force_line {
        int fd;
        struct loop_fd *source;
        force_line_fn fn;
        void *userdata;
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
static socklen_t address_of(const char *key, struct sockaddr_un *ret)
{
        char host[HOST_NAME_MAX + 1] = "", directory[PATH_MAX];
        uint64_t h;
        int n;

        (void)gethostname(host, sizeof(host) - 1); /* without it, the key alone names the line */
        h = hash(UINT64_C(14695981039346656037), host);
        if (key[0] != '/' && getcwd(directory, sizeof(directory)))
                h = hash(hash(h, directory), "/");
        *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
        n = snprintf(ret->sun_path + 1, sizeof(ret->sun_path) - 1, "stepdown-hook-%016" PRIx64, hash(h, key));
        return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
}

static int set_timeout(int fd, int option, time_t seconds)
{
        return setsockopt(fd, SOL_SOCKET, option, &(struct timeval){.tv_sec = seconds},
                          sizeof(struct timeval));
}

/* --- the hook --- */

/* Any user can connect to an abstract socket, and force causes an outage. */
static bool is_operator(int fd)
{
        struct ucred who;
        socklen_t len = sizeof(who);

        return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0 &&
               (who.uid == 0 || who.uid == geteuid());
}

static int on_connection(struct loop *loop, int fd, uint32_t events, void *userdata)
{
        cleanup_with(closep) int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
        char raw[DRAIN_TEXT_MAX] = "", reason[DRAIN_TEXT_MAX], response;
        const struct force_line *l = userdata;

        (void)loop;
        (void)events;
        if (peer < 0 || !is_operator(peer) || set_timeout(peer, SO_RCVTIMEO, REQUEST_S) < 0 ||
            TEMP_FAILURE_RETRY(recv(peer, raw, sizeof(raw) - 1, 0)) <= 0)
                return 0;
        text_copy(reason, sizeof(reason), raw);
        response = l->fn(reason, l->userdata) ? ALONE : HAS_SIDECAR;
        (void)send(peer, &response, 1, MSG_NOSIGNAL | MSG_DONTWAIT); /* the stop is forced either way */
        return 0;
}

int force_line_open(struct loop *loop, const char *key, force_line_fn fn, void *userdata,
                    struct force_line **ret)
{
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        cleanup_with(freep) struct force_line *l = NULL;
        struct sockaddr_un address;
        socklen_t len = address_of(key, &address);
        int r;

        assert(fn);
        if (fd < 0 || bind(fd, (const struct sockaddr *)&address, len) < 0 || listen(fd, BACKLOG) < 0)
                return -errno;
        l = malloc(sizeof(*l));
        if (!l)
                return -ENOMEM;
        *l = (struct force_line){.fn = fn, .userdata = userdata};
        r = loop_add_fd(loop, fd, EPOLLIN, on_connection, l, &l->source);
        if (r < 0)
                return r;
        l->fd = TAKE_FD(fd);
        *ret = TAKE_PTR(l);
        return 0;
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

/* --- the operator --- */

static int connect_to(const char *key)
{
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
        struct sockaddr_un address;
        socklen_t len = address_of(key, &address);

        if (fd < 0 || set_timeout(fd, SO_SNDTIMEO, RESPONSE_S) < 0 ||
            set_timeout(fd, SO_RCVTIMEO, RESPONSE_S) < 0 ||
            connect(fd, (const struct sockaddr *)&address, len) < 0)
                return -1;
        return TAKE_FD(fd);
}

bool force_line_is_open(const char *key)
{
        cleanup_with(closep) int fd = connect_to(key);

        return fd >= 0;
}

enum force_result force_line_send(const char *key, const char *reason)
{
        cleanup_with(closep) int fd = connect_to(key);
        char response;

        assert(reason[0]);
        if (fd < 0 || send(fd, reason, strnlen(reason, DRAIN_TEXT_MAX - 1), MSG_NOSIGNAL) < 0 ||
            TEMP_FAILURE_RETRY(recv(fd, &response, 1, 0)) != 1)
                return FORCE_FINDS_NO_HOOK;
        return response == ALONE ? FORCE_REACHES_LONE_HOOK : FORCE_REACHES_HOOK;
}
