/* A listener's life: libmicrohttpd on a thread of its own, or nested in a loop, where its epoll descriptor is
 * one source and its next time-out one timer. Both ways the "server's thread" is the one that runs the
 * callbacks. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/listen_address.h"
#include "http/http_internal.h"

#define IDLE_TIMEOUT_S   15
#define CONNECTION_LIMIT 256

/* --- the loop --- */

/* Wakes libmicrohttpd on the loop. Memory of its own: the loop may run it when the server has gone. */
struct kick {
        struct loop_task task;
        struct http_server *server;
        bool posted; /* under the server's lock */
};

static void step(struct http_server *s)
{
        MHD_UNSIGNED_LONG_LONG wait_ms;

        http_here(s);
        (void)MHD_run(s->daemon); /* says no only to a daemon that runs by itself */
        if (MHD_get_timeout(s->daemon, &wait_ms) == MHD_YES)
                loop_timer_arm(s->timer, (int64_t)MIN(wait_ms, 60000ULL), 0);
        else
                loop_timer_disarm(s->timer);
}

static int on_ready(struct loop *l, int fd, uint32_t events, void *userdata)
{
        (void)l;
        (void)fd;
        (void)events;
        step(userdata);
        return 0;
}

static int on_timer(struct loop *l, void *userdata)
{
        (void)l;
        step(userdata);
        return 0;
}

static void on_kick(void *userdata)
{
        struct kick *k = userdata;

        if (!k->server) {
                free(k);
                return;
        }
        pthread_mutex_lock(&k->server->lock);
        k->posted = false;
        pthread_mutex_unlock(&k->server->lock);
        step(k->server);
}

/* A resumed connection is looked at when libmicrohttpd runs next, and nothing else may make it run. */
void http_wake(struct http_server *s)
{
        bool posted;

        if (!s->kick)
                return;
        pthread_mutex_lock(&s->lock);
        posted = s->kick->posted;
        s->kick->posted = true;
        pthread_mutex_unlock(&s->lock);
        if (!posted)
                loop_post_task(s->options.loop, &s->kick->task);
}

/* --- life --- */

static void on_log(void *cls, const char *fmt, va_list ap)
{
        char line[256];

        (void)cls;
        (void)vsnprintf(line, sizeof(line), fmt, ap);
        line[strcspn(line, "\n")] = '\0';
        slog_debug("http-server", line);
}

static int resolve_listen(const char *host, uint16_t port, struct sockaddr_storage *ret)
{
        struct addrinfo *found;
        int r;

        r = listen_address(host, port, &found);
        if (r < 0)
                return r;
        memcpy(ret, found->ai_addr, found->ai_addrlen);
        freeaddrinfo(found);
        return 0;
}

static int start_daemon(struct http_server *s)
{
        const struct http_server_options *o = &s->options;
        const struct MHD_OptionItem tls[] = {
                {MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *)(uintptr_t)http_on_certificate},
                {MHD_OPTION_END, 0, NULL},
        };
        unsigned flags = MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG;
        struct sockaddr_storage where = {0};
        int r;

        flags |= o->loop ? MHD_USE_EPOLL : MHD_USE_EPOLL_INTERNAL_THREAD;
        r = resolve_listen(o->host, o->port, &where);
        if (r < 0)
                return r;
        if (where.ss_family == AF_INET6)
                flags |= MHD_USE_DUAL_STACK;
        if (s->tls)
                flags |= MHD_USE_TLS;
        errno = 0;
        /* Without MHD_OPTION_LISTENING_ADDRESS_REUSE: it means SO_REUSEPORT, and of two processes on one port
         * each would get some of the requests. */
        s->daemon = MHD_start_daemon(
                flags, o->port, NULL, NULL, http_on_access, s, MHD_OPTION_EXTERNAL_LOGGER, on_log, NULL,
                MHD_OPTION_SOCK_ADDR, (struct sockaddr *)&where, MHD_OPTION_URI_LOG_CALLBACK, http_on_uri, s,
                MHD_OPTION_NOTIFY_COMPLETED, http_on_completed, s, MHD_OPTION_NOTIFY_CONNECTION,
                http_on_connection, s, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_TIMEOUT_S,
                MHD_OPTION_CONNECTION_LIMIT, (unsigned)s->options.max_connections,
                s->tls ? MHD_OPTION_ARRAY : MHD_OPTION_END, tls, MHD_OPTION_END);
        return s->daemon ? 0 : errno ? -errno : -EADDRINUSE;
}

static int join_loop(struct http_server *s)
{
        const union MHD_DaemonInfo *info = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD);
        int r;

        if (!info)
                return -ENOTSUP;
        s->kick = calloc(1, sizeof(*s->kick));
        if (!s->kick)
                return -ENOMEM;
        *s->kick = (struct kick){.server = s, .task = {.fn = on_kick, .userdata = s->kick}};
        r = loop_add_timer(s->options.loop, on_timer, s, &s->timer);
        if (r == 0)
                r = loop_add_fd(s->options.loop, info->epoll_fd, EPOLLIN, on_ready, s, &s->source);
        return r;
}

static int copy_files(struct http_server *s)
{
        struct http_files *f = &s->options.files;
        const char **paths[] = {&f->cert, &f->key, &f->client_ca, &f->token};

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
                s->files[i] = strdup(*paths[i] ? *paths[i] : "");
                if (!s->files[i])
                        return -ENOMEM;
                *paths[i] = s->files[i];
        }
        return 0;
}

static int fail_to_listen(const struct http_server_options *o, int error, char **ret_error)
{
        if (asprintf(ret_error, "cannot listen on %s.listener %s:%u: %s",
                     o->files.prefix ? o->files.prefix : "http", o->host[0] ? o->host : "*", o->port,
                     strerrordesc_np(-error)) < 0)
                *ret_error = NULL;
        return error;
}

int http_server_new(const struct http_server_options *o, struct http_server **ret, char **ret_error)
{
        cleanup_with(http_server_freep) struct http_server *s = calloc(1, sizeof(*s));
        const union MHD_DaemonInfo *info;
        int r;

        *ret_error = NULL;
        if (!s)
                return -ENOMEM;
        s->options = *o;
        if (o->max_connections == 0)
                s->options.max_connections = CONNECTION_LIMIT;
        list_init(&s->peers);
        list_init(&s->retired);
        (void)pthread_mutex_init(&s->lock, NULL);
        (void)pthread_cond_init(&s->idle, NULL);
        r = copy_files(s);
        if (r == 0)
                r = http_secrets_load(&s->options.files, &s->secrets, ret_error);
        if (r < 0)
                return r;
        s->tls = s->options.files.cert[0] != '\0';
        r = start_daemon(s);
        if (r == 0 && o->loop)
                r = join_loop(s);
        if (r < 0)
                return fail_to_listen(o, r, ret_error);
        info = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_BIND_PORT);
        s->port = info ? info->port : o->port;
        *ret = TAKE_PTR(s);
        return 0;
}

uint16_t http_server_port(const struct http_server *s)
{
        return s->port;
}

static void leave_loop(struct http_server *s)
{
        bool posted;

        (void)loop_fd_remove(s->source);
        (void)loop_timer_remove(s->timer);
        if (!s->kick)
                return;
        pthread_mutex_lock(&s->lock);
        posted = s->kick->posted;
        pthread_mutex_unlock(&s->lock);
        s->kick->server = NULL;
        if (!posted)
                free(s->kick); /* else the task frees it */
        s->kick = NULL;
}

static void stop_daemon(struct http_server *s)
{
        int fd = MHD_quiesce_daemon(s->daemon);

        if (fd >= 0)
                (void)close(fd);
        /* Who answers does so before it stops (KAFKA-10193). */
        pthread_mutex_lock(&s->lock);
        while (s->pending > 0)
                pthread_cond_wait(&s->idle, &s->lock);
        pthread_mutex_unlock(&s->lock);
        if (s->options.loop && s->source)
                step(s); /* what was answered just now is sent */
        leave_loop(s);
        http_here(s);
        MHD_stop_daemon(s->daemon);
}

struct http_server *http_server_free(struct http_server *s)
{
        if (!s)
                return NULL;
        if (s->daemon)
                stop_daemon(s);
        http_here(NULL);
        http_drop_all_secrets(s);
        for (size_t i = 0; i < ARRAY_SIZE(s->files); i++)
                free(s->files[i]);
        (void)pthread_cond_destroy(&s->idle);
        (void)pthread_mutex_destroy(&s->lock);
        free(s);
        return NULL;
}
