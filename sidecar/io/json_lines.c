/* Input is cut at newlines, never held past its ceiling; output leaves as the socket takes it. */
#include "io/json_lines.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/buf.h"

#define MAX_READS  64   /* per wake-up: enough for the backlog of a reader that was stalled */
#define READ_BYTES 4096 /* taken in one wake-up: bounds its work */

struct json_conn {
        struct loop_fd *source;
        int fd;
        size_t max_in;
        struct buf in, out;
        const struct json_conn_ops *ops;
        void *userdata;
        bool finishing; /* no more input is taken */
        bool *gone;     /* set when freed inside a callback */
};

static void end(struct json_conn *c, int error)
{
        const struct json_conn_ops *ops = c->ops;

        c->source = loop_fd_remove(c->source);
        ops->on_end(c, error, c->userdata);
}

static int update_events(struct json_conn *c)
{
        uint32_t events = (c->finishing ? 0 : EPOLLIN) | (c->out.len > 0 ? EPOLLOUT : 0);

        return c->source ? loop_fd_set_events(c->source, events) : 0;
}

/* 0, or -errno of the socket; -EAGAIN is not an error here. */
static int flush(struct json_conn *c)
{
        while (c->out.len > 0) {
                ssize_t n = send(c->fd, c->out.data, c->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);

                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0)
                        return errno == EAGAIN ? 0 : -errno;
                buf_consume(&c->out, (size_t)n);
        }
        return 0;
}

/* Hand over one line. 1: go on, 0: the connection is gone, -errno: the line is bad. */
static int deliver(struct json_conn *c, const uint8_t *line, size_t len)
{
        json_t *o = json_loadb((const char *)line, len, JSON_REJECT_DUPLICATES, NULL);
        bool gone = false;

        if (!json_is_object(o)) {
                json_decref(o);
                return -EBADMSG;
        }
        c->gone = &gone;
        c->ops->on_message(c, o, c->userdata);
        json_decref(o);
        if (gone)
                return 0;
        c->gone = NULL;
        return 1;
}

/* As deliver(), for every whole line that is there. */
static int deliver_lines(struct json_conn *c)
{
        while (!c->finishing) {
                const uint8_t *eol = c->in.len > 0 ? memchr(c->in.data, '\n', c->in.len) : NULL;
                size_t len;
                int r;

                if (!eol)
                        return c->in.len >= c->max_in ? -EMSGSIZE : 1;
                len = (size_t)(eol - c->in.data);
                r = deliver(c, c->in.data, len);
                if (r <= 0)
                        return r;
                buf_consume(&c->in, len + 1);
        }
        return 1;
}

/* As deliver(). *ret_eof: the peer has ended its side. */
static int read_some(struct json_conn *c, bool *ret_eof, bool *ret_more)
{
        uint8_t chunk[READ_BYTES];
        size_t room = MIN(sizeof(chunk), c->max_in - c->in.len);
        ssize_t n = recv(c->fd, chunk, room, MSG_DONTWAIT);

        *ret_more = n > 0 && (size_t)n == room;
        if (n < 0)
                return errno == EAGAIN || errno == EINTR ? 1 : -errno;
        *ret_eof = n == 0 && room > 0;
        if (n > 0 && buf_append(&c->in, chunk, (size_t)n) < 0)
                return -ENOMEM;
        return deliver_lines(c);
}

static int on_fd(struct loop *l, int fd, uint32_t events, void *userdata)
{
        struct json_conn *c = userdata;
        bool eof = false, readable = events & (EPOLLIN | EPOLLHUP | EPOLLERR);
        int r = 1;

        (void)l;
        (void)fd;
        if (events & EPOLLOUT)
                r = MIN(flush(c), 0) < 0 ? -EPIPE : 1;
        for (int i = 0; r == 1 && !c->finishing && readable && i < MAX_READS; i++)
                r = read_some(c, &eof, &readable);
        if (r == 0)
                return 0; /* freed by its owner */
        if (r == 1 && (eof || (c->finishing && (c->out.len == 0 || (events & EPOLLHUP)))))
                end(c, 0);
        else if (r < 0)
                end(c, r);
        else if (update_events(c) < 0)
                end(c, -EIO);
        return 0;
}

int json_conn_new(struct loop *loop, int fd, size_t max_in, size_t max_out, const struct json_conn_ops *ops,
                  void *userdata, struct json_conn **ret)
{
        struct json_conn *c = calloc(1, sizeof(*c));
        int r;

        if (!c) {
                (void)close(fd);
                return -ENOMEM;
        }
        c->fd = fd;
        c->max_in = max_in;
        c->ops = ops;
        c->userdata = userdata;
        buf_init(&c->in, max_in + READ_BYTES);
        buf_init(&c->out, max_out);
        r = loop_add_fd(loop, fd, EPOLLIN, on_fd, c, &c->source);
        if (r < 0) {
                (void)json_conn_free(c);
                return r;
        }
        *ret = c;
        return 0;
}

struct json_conn *json_conn_free(struct json_conn *c)
{
        if (!c)
                return NULL;
        if (c->gone)
                *c->gone = true;
        (void)loop_fd_remove(c->source);
        (void)close(c->fd);
        buf_done(&c->in);
        buf_done(&c->out);
        free(c);
        return NULL;
}

int json_conn_send(struct json_conn *c, const json_t *o)
{
        cleanup_with(freep) char *text = json_dumps(o, JSON_COMPACT | JSON_REAL_PRECISION(12));
        int r;

        if (!text)
                return -ENOMEM;
        r = buf_append_str(&c->out, text);
        if (r == 0)
                r = buf_append(&c->out, "\n", 1);
        if (r == 0)
                r = flush(c);
        if (r == 0)
                r = update_events(c);
        return r == -EMSGSIZE ? -ENOBUFS : r;
}

bool json_conn_is_behind(const struct json_conn *c)
{
        return c->out.len > 0;
}

void json_conn_finish(struct json_conn *c)
{
        c->finishing = true;
        (void)shutdown(c->fd,
                       SHUT_RD); /* makes the descriptor readable, so that on_end comes from the loop */
        if (c->source && loop_fd_set_events(c->source, EPOLLIN | EPOLLOUT) < 0)
                return; /* the peer's own end will be seen all the same */
}

int json_connect(const char *path)
{
        struct sockaddr_un a = {.sun_family = AF_UNIX};
        cleanup_with(closep) int fd = -1;

        if (path[0] == '\0')
                return -ENOENT;
        if (strlen(path) >= sizeof(a.sun_path))
                return -ENAMETOOLONG;
        memcpy(a.sun_path, path, strlen(path) + 1);
        fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || connect(fd, (const struct sockaddr *)&a, sizeof(a)) < 0)
                return -errno;
        return TAKE_FD(fd);
}

/* With a timeout on the socket, SIGSTOP and SIGCONT interrupt the read. */
static size_t receive(void *buffer, size_t size, void *fd)
{
        return (size_t)TEMP_FAILURE_RETRY(read(*(int *)fd, buffer, size));
}

int json_exchange(const char *path, const char *request, int64_t timeout_ms, json_t **ret)
{
        const struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000};
        cleanup_with(closep) int fd = json_connect(path);

        if (fd < 0)
                return fd;
        if (fcntl(fd, F_SETFL, 0) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0)
                return -errno;
        (void)send(fd, request, strlen(request), MSG_NOSIGNAL); /* a rejection arrives as a response */
        *ret = json_load_callback(receive, &fd, JSON_DISABLE_EOF_CHECK, NULL);
        return 0;
}
