#include "crash/crash_failover.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/slog.h"
#include "crash/liveness_socket.h"
#include "crash/session_end.h"
#include "crash/session_file.h"

#define LINGER_MS      5000
#define LINGER_POLL_MS 20

struct crash_failover {
        struct loop *loop;
        bool is_running;
        struct loop_task search_task, open_task;
        char *log_dirs;
        char dir[PATH_MAX];
        int32_t broker;
        uint16_t admin_port;

        struct session_end *predecessor;
        struct loop_timer *linger;
        int64_t linger_until_ms;
        struct liveness_socket *liveness_socket;
        int file;
};

struct publication {
        struct crash_failover *crash_failover;
        struct ticket ticket;
};

DEFINE_FREEP(struct crash_failover, crash_failover_free)

static char *trim(char *text)
{
        size_t len = strlen(text);

        while (len > 0 && strchr(" \t", text[len - 1]))
                text[--len] = '\0';
        return text + strspn(text, " \t");
}

static void search(void *userdata)
{
        struct crash_failover *w = userdata;
        char *rest = w->log_dirs;
        struct ticket t;

        for (char *dir; (dir = strsep(&rest, ","));) {
                dir = trim(dir);
                if (!dir[0] || session_file_of_dead(dir, &t) < 0)
                        continue;
                slog_warning("previous-process-crashed",
                             "the broker's previous process crashed or was killed",
                             SL_INT("session", t.session));
                /* An attempt renews the session first, so starts that keep failing could keep it alive. */
                session_file_remove(dir);
                session_end_start(w->predecessor, &t);
                return;
        }
}

static void warn(const char *why, int error)
{
        slog_warning("crash-proof-missing",
                     "after a crash, the failover may wait for the ZooKeeper session timeout",
                     SL_STR("why", why), SL_ERR(error));
}

static void open_proofs(void *userdata)
{
        struct crash_failover *w = userdata;
        int r = liveness_socket_listen(w->loop, w->broker, w->admin_port, &w->liveness_socket);

        if (r < 0)
                warn("cannot open the socket for the sidecar; brokers of one host must differ in broker.id "
                     "or in "
                     "the admin port",
                     r);
        w->file = session_file_create(w->dir);
        if (w->file < 0)
                warn("cannot create .session in the log directory", w->file);
}

static void publish(void *userdata)
{
        cleanup_with(freep) struct publication *p = userdata;
        struct crash_failover *w = p->crash_failover;
        int r;

        if (w->liveness_socket)
                liveness_socket_publish(w->liveness_socket, &p->ticket);
        r = w->file >= 0 ? session_file_write(w->file, &p->ticket) : 0;
        if (r < 0)
                warn(r == -ENOTSUP ? "cannot read the boot ID in /proc/sys; remove ProcSubset= from the unit"
                                   : "cannot write .session in the log directory",
                     r);
}

/* A start that fails has used up its predecessor's ticket, so it finishes that attempt before it exits. */
static int on_linger(struct loop *loop, void *userdata)
{
        struct crash_failover *w = userdata;

        if (session_end_is_under_way(w->predecessor) && loop_now_ms(loop) < w->linger_until_ms)
                loop_timer_arm(w->linger, LINGER_POLL_MS, 0);
        else
                loop_stop(loop);
        return 0;
}

int crash_failover_new(const char *log_dirs, struct crash_failover **ret)
{
        cleanup_with(crash_failover_freep) struct crash_failover *w = calloc(1, sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        w->file = -1;
        w->log_dirs = strdup(log_dirs);
        r = w->log_dirs ? loop_new("witness", &w->loop) : -ENOMEM;
        if (r == 0)
                r = session_end_new(w->loop, &w->predecessor);
        if (r == 0)
                r = loop_add_timer(w->loop, on_linger, w, &w->linger);
        if (r == 0)
                r = loop_thread_start(w->loop);
        if (r < 0)
                return r;
        w->is_running = true;
        w->search_task = (struct loop_task){.fn = search, .userdata = w};
        loop_post_task(w->loop, &w->search_task);
        *ret = TAKE_PTR(w);
        return 0;
}

void crash_failover_open(struct crash_failover *w, const char *dir, int32_t broker, uint16_t admin_port)
{
        (void)snprintf(w->dir, sizeof(w->dir), "%s", dir);
        w->broker = broker;
        w->admin_port = admin_port;
        w->open_task = (struct loop_task){.fn = open_proofs, .userdata = w};
        loop_post_task(w->loop, &w->open_task);
}

void crash_failover_publish(struct crash_failover *w, const struct ticket *t)
{
        struct publication *p = malloc(sizeof(*p));

        if (p)
                *p = (struct publication){w, *t};
        if (!p || loop_post(w->loop, publish, p) < 0) {
                free(p);
                warn("cannot pass on the session", -ENOMEM);
        }
}

static void stop(void *userdata)
{
        struct crash_failover *w = userdata;

        w->linger_until_ms = loop_now_ms(w->loop) + LINGER_MS;
        loop_timer_arm(w->linger, 0, 0);
}

struct crash_failover *crash_failover_free(struct crash_failover *w)
{
        if (!w)
                return NULL;
        if (w->is_running) {
                struct loop_task last = {.fn = stop, .userdata = w};

                loop_post_task(w->loop, &last); /* after every other task */
                loop_thread_join(w->loop);
        }
        (void)liveness_socket_free(w->liveness_socket);
        if (w->file >= 0)
                session_file_remove(w->dir);
        closep(&w->file);
        (void)loop_timer_remove(w->linger);
        (void)session_end_free(w->predecessor);
        (void)loop_free(w->loop);
        free(w->log_dirs);
        free(w);
        return NULL;
}
