#include "driver/worker.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/list.h"
#include "base/text.h"
#include "base/thread.h"

struct worker {
        struct driver base;
        const struct worker_driver *driver;
        void *state;
        struct loop *loop, *own_loop;
        struct loop_fd *source;
        int done_fd;
        int64_t timeout_ms;
        pthread_t thread;
        bool started;
        atomic_bool closing;
        pthread_mutex_t lock; /* guards the lists and each job's `running` */
        pthread_cond_t wake;
        struct list queued, done;
};

struct job {
        struct driver_call base;
        struct list node;
        struct worker *worker;
        bool running;
        /* The caller's thread owns these. */
        driver_reply_fn fn; /* NULL: cancelled, or a change of identity */
        void *userdata;
        struct loop_timer *timer;
        /* The worker's thread owns these while the job runs. */
        struct driver_request request;
        struct stop_request ask;
        char endpoint[ENDPOINT_SIZE];
        bool identifies;
        char *credentials[5];
        struct http_identity identity;
        int error;
        struct worker_reply reply;
        char *body;
};

int worker_respond(struct worker_reply *reply, int status, json_t *body)
{
        assert(!reply->drain);
        json_decref(reply->body);
        reply->status = status;
        reply->body = body;
        return body ? 0 : -ENOMEM;
}

int worker_reject(struct worker_reply *reply, int status, const char *code, const char *format, ...)
{
        char raw[sizeof(reply->why.text)], message[sizeof(raw)];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(raw, sizeof(raw), format, args);
        va_end(args);
        text_copy(message, sizeof(message), raw);
        return worker_respond(reply, status, json_pack("{s:s, s:s}", "error", code, "message", message));
}

int worker_refuse(struct worker_reply *reply, enum response_kind kind, const char *format, ...)
{
        static const struct {
                int status;
                const char *code;
        } errors[N_RESPONSE_KINDS] = {[RESPONSE_BUSY] = {DRIVER_BUSY, "busy"},
                                      [RESPONSE_DENIED] = {DRIVER_DENIED, "denied"},
                                      [RESPONSE_UNKNOWN_NODE] = {DRIVER_UNKNOWN_BROKER, "unknown_broker"}};
        struct reason message;
        va_list args;

        assert(kind != RESPONSE_OK && (reply->drain || errors[kind].code));
        va_start(args, format);
        (void)vsnprintf(message.text, sizeof(message.text), format, args);
        va_end(args);
        if (!reply->drain)
                return worker_reject(reply, errors[kind].status, errors[kind].code, "%s", message.text);
        drain_report_init(reply->drain, kind);
        reply->drain->message = message;
        return 0;
}

static void job_free(struct job *j)
{
        (void)loop_timer_remove(j->timer);
        for (size_t i = 0; i < ARRAY_SIZE(j->credentials); i++) {
                if (j->credentials[i])
                        explicit_bzero(j->credentials[i], strlen(j->credentials[i]));
                free(j->credentials[i]);
        }
        free(j->reply.drain);
        free(j->body);
        free(j);
}

/* --- the worker's thread --- */

static void perform(struct worker *w, struct job *j)
{
        if (j->identifies) {
                (void)w->driver->identify(w->state, &j->identity); /* on failure the old identity stays */
                return;
        }
        j->error = w->driver->serve(w->state, &j->request, &j->reply);
        if (j->error == 0 && !j->reply.drain) {
                j->body = json_dumps(j->reply.body, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
                j->error = j->body ? 0 : -ENOMEM;
        }
        json_decref(TAKE_PTR(j->reply.body));
}

static void *work(void *userdata)
{
        struct worker *w = userdata;

        pthread_mutex_lock(&w->lock);
        while (!atomic_load(&w->closing)) {
                struct job *j;

                if (list_empty(&w->queued)) {
                        pthread_cond_wait(&w->wake, &w->lock);
                        continue;
                }
                j = list_entry(w->queued.next, struct job, node);
                list_remove(&j->node);
                j->running = true;
                pthread_mutex_unlock(&w->lock);
                perform(w, j);
                pthread_mutex_lock(&w->lock);
                j->running = false;
                list_push_back(&w->done, &j->node);
                (void)eventfd_write(w->done_fd, 1);
        }
        pthread_mutex_unlock(&w->lock);
        return NULL;
}

/* --- the caller's thread --- */

static struct job *take_done(struct worker *w)
{
        struct job *j = NULL;

        pthread_mutex_lock(&w->lock);
        if (!list_empty(&w->done)) {
                j = list_entry(w->done.next, struct job, node);
                list_remove(&j->node);
        }
        pthread_mutex_unlock(&w->lock);
        return j;
}

static void deliver(const struct job *j)
{
        struct driver_reply reply = {.http = {.error = j->error, .detail = "", .url = "", .body = ""}};
        char detail[sizeof(j->reply.why.text)];

        if (j->error < 0) {
                text_copy(detail, sizeof(detail),
                          j->reply.why.text[0] ? j->reply.why.text : strerror(-j->error));
                reply.http.detail = detail;
                reply.http.contact = j->reply.probe.contact;
                reply.probe = j->reply.is_examined ? &j->reply.probe : NULL;
        } else {
                reply.http.contact = CONTACT_RESPONDS;
                reply.http.status = j->reply.status;
                reply.http.body = j->body ?: "";
                reply.http.body_len = strlen(reply.http.body);
                reply.drain = j->reply.drain;
        }
        j->fn(&reply, j->userdata);
}

static int on_done(struct loop *l, int fd, uint32_t events, void *userdata)
{
        eventfd_t count;
        struct job *j;

        (void)l;
        (void)events;
        (void)eventfd_read(fd, &count);
        while ((j = take_done(userdata))) {
                if (j->fn)
                        deliver(j);
                job_free(j);
        }
        return 0;
}

void worker_cancel(struct driver_call *call)
{
        struct job *j = container_of(call, struct job, base);
        bool running;

        j->fn = NULL;
        j->timer = loop_timer_remove(j->timer);
        pthread_mutex_lock(&j->worker->lock);
        running = j->running;
        if (!running)
                list_remove(&j->node);
        pthread_mutex_unlock(&j->worker->lock);
        if (!running)
                job_free(j);
}

static int on_timeout(struct loop *l, void *userdata)
{
        struct job *j = userdata;
        driver_reply_fn fn = j->fn;
        void *fn_userdata = j->userdata;

        (void)l;
        worker_cancel(&j->base);
        fn(&(struct driver_reply){.http = {.error = -ETIMEDOUT,
                                           .detail = "the cluster did not respond in time",
                                           .url = "",
                                           .body = ""}},
           fn_userdata);
        return 0;
}

static void enqueue(struct worker *w, struct job *j)
{
        j->base.driver = &w->base;
        j->worker = w;
        pthread_mutex_lock(&w->lock);
        list_push_back(&w->queued, &j->node);
        pthread_cond_signal(&w->wake);
        pthread_mutex_unlock(&w->lock);
}

static void copy_request(struct job *j, const struct driver_request *request)
{
        j->request = *request;
        text_copy(j->endpoint, sizeof(j->endpoint), request->endpoint);
        j->request.endpoint = j->endpoint;
        if (!request->ask)
                return;
        j->ask = *request->ask;
        j->request.ask = &j->ask;
}

int worker_call(struct driver *d, const struct driver_request *request, driver_reply_fn fn, void *userdata,
                struct driver_call **ret)
{
        struct worker *w = container_of(d, struct worker, base);
        bool is_drain = driver_op_is_drain(request->op);
        cleanup_with(freep) struct drain_report *drain = is_drain ? calloc(1, sizeof(*drain)) : NULL;
        struct job *j = calloc(1, sizeof(*j));

        if (!j || (is_drain && !drain) ||
            (w->timeout_ms > 0 && loop_add_timer(w->loop, on_timeout, j, &j->timer) < 0)) {
                free(j);
                return -ENOMEM;
        }
        if (j->timer)
                loop_timer_arm(j->timer, w->timeout_ms, 0);
        j->reply.drain = TAKE_PTR(drain);
        j->fn = fn;
        j->userdata = userdata;
        copy_request(j, request);
        enqueue(w, j);
        *ret = &j->base;
        return 0;
}

int worker_identify(struct driver *d, const struct http_identity *who)
{
        struct worker *w = container_of(d, struct worker, base);
        const char *texts[] = {who->token, who->ca, who->cert, who->key, who->token_file};
        struct job *j;

        if (!w->driver->identify)
                return 0;
        j = calloc(1, sizeof(*j));
        if (!j)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                j->credentials[i] = strdup(texts[i] ? texts[i] : "");
                if (!j->credentials[i]) {
                        job_free(j);
                        return -ENOMEM;
                }
        }
        j->identifies = true;
        j->identity = (struct http_identity){.token = j->credentials[0],
                                             .basic = who->basic,
                                             .ca = j->credentials[1],
                                             .cert = j->credentials[2],
                                             .key = j->credentials[3],
                                             .token_file = j->credentials[4]};
        enqueue(w, j);
        return 0;
}

void worker_close(struct driver *d)
{
        struct worker *w = container_of(d, struct worker, base);

        if (w->started) {
                pthread_mutex_lock(&w->lock);
                atomic_store(&w->closing, true);
                pthread_cond_signal(&w->wake);
                pthread_mutex_unlock(&w->lock);
                loop_stop(w->own_loop);
                pthread_join(w->thread, NULL);
        }
        list_splice_back(&w->done, &w->queued);
        list_for_each_safe (it, tmp, &w->done)
                job_free(list_entry(it, struct job, node));
        if (w->state)
                w->driver->destroy(w->state);
        (void)loop_free(w->own_loop);
        (void)loop_fd_remove(w->source);
        closep(&w->done_fd);
        free(w);
}

static int start_thread(struct worker *w)
{
        w->started = thread_start(NULL, work, w, &w->thread) == 0;
        return w->started ? 0 : -ENOMEM;
}

int worker_open(const struct driver_ops *ops, struct loop *loop, const struct driver_config *config,
                struct driver **ret)
{
        struct worker *w = malloc(sizeof(*w));
        int r;

        if (!w)
                return -ENOMEM;
        *w = (struct worker){.base.ops = ops,
                             .driver = container_of(ops, struct worker_driver, ops),
                             .loop = loop,
                             .done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                             .timeout_ms = config->call_timeout_ms,
                             .lock = PTHREAD_MUTEX_INITIALIZER,
                             .wake = PTHREAD_COND_INITIALIZER};
        list_init(&w->queued);
        list_init(&w->done);
        r = w->done_fd < 0 ? -EMFILE : loop_add_fd(loop, w->done_fd, EPOLLIN, on_done, w, &w->source);
        if (r == 0)
                r = loop_new(ops->name, &w->own_loop);
        if (r == 0)
                r = w->driver->create(w->own_loop, &w->closing, config, &w->state);
        if (r == 0)
                r = start_thread(w);
        if (r == 0)
                *ret = &w->base;
        else
                worker_close(&w->base);
        return r;
}
