/* Limits the requests that a broker serves on a request thread and that can wait there indefinitely. Kafka
 * has eight such threads by default, and neither a timeout nor a closed connection frees one.
 *
 * A process sends no second request while it can see that the first is pending. Processes also count their
 * unanswered requests in a shared file, and each further one requires a longer pause. The file is written
 * before the request is sent, because the process may be killed. Its size is the count, and its modification
 * time is that of the last request.
 *
 * Kafka closes a connection after ten idle minutes, so the end of a longer outage goes unnoticed. If
 * ZooKeeper itself reports that it serves, one more request may therefore be sent during a pause. */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/kafka/kafka.h"
#include "wire/describe_configs.h"

#define PREFIX       "unanswered-"
#define LOCK_POLL_MS 10

/* The pause after so many unanswered requests. A process that has exited cannot learn of their responses. */
static const int64_t pauses_ms[] = {0, 5000, 1800000, 86400000};

static const struct {
        const char *name, *suspect;
} resources[] = {
        [KAFKA_STORE] = {"settings", "in ZooKeeper mode, this means that it cannot reach ZooKeeper"},
        [KAFKA_DISKS] = {"disks", "one of its disks may be unresponsive"},
};

struct ledger {
        char dir[PATH_MAX];
        /* Stops have a count of their own, so that a monitoring loop cannot delay them. */
        char name[NAME_MAX + 1], other_name[NAME_MAX + 1];
        char extra_name[NAME_MAX + 1]; /* exists while the request during a pause is unanswered */
        int dir_fd, fd;                /* -1: this process shares nothing */
        int64_t count, last_ms;
};

static void ledger_done(struct ledger *l)
{
        closep(&l->fd);
        closep(&l->dir_fd);
}

/* Another user's directory could hold links to any file. */
static int open_own_dir(const char *path)
{
        cleanup_with(closep) int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        struct stat st;

        return fd >= 0 && fstat(fd, &st) == 0 && st.st_uid == geteuid() && access(path, W_OK) == 0
                       ? TAKE_FD(fd)
                       : -1;
}

static int open_dir(const struct kafka *k, char path[PATH_MAX])
{
        int fd = open_own_dir(k->state_dir);

        memcpy(path, k->state_dir, PATH_MAX);
        if (fd >= 0)
                return fd;
        (void)snprintf(path, PATH_MAX, "/tmp/stepdown-%u", (unsigned)geteuid());
        (void)mkdir(path, 0700); /* it may exist */
        return open_own_dir(path);
}

static void format_name(const struct kafka_node *n, enum kafka_resource resource, const char *kind,
                        char ret[NAME_MAX + 1])
{
        (void)snprintf(ret, NAME_MAX + 1, PREFIX "%.200s-%u-%s-%s", n->host, n->port,
                       resources[resource].name, kind);
        for (char *slash = ret; (slash = strchr(slash, '/'));)
                *slash = '_';
}

static void ledger_open(struct kafka *k, const struct kafka_node *n, enum kafka_resource resource,
                        struct ledger *l)
{
        bool by_stop = k->request->op == DRIVER_DRAIN_START || k->request->op == DRIVER_DRAIN_POLL;

        l->dir_fd = open_dir(k, l->dir);
        format_name(n, resource, by_stop ? "stop" : "query", l->name);
        format_name(n, resource, by_stop ? "query" : "stop", l->other_name);
        format_name(n, resource, "extra", l->extra_name);
}

/* The lock tells a request in progress from an unanswered one. Its holder may be frozen, so the wait ends. */
static void ledger_read(struct kafka *k, struct ledger *l)
{
        int64_t until_ms = clock_mono_ms() + k->timeout_ms;
        struct stat st = {0};
        bool locked;

        do {
                closep(&l->fd);
                l->fd = openat(l->dir_fd, l->name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
                locked = l->fd >= 0 && flock(l->fd, LOCK_EX | LOCK_NB) == 0;
                if (l->fd < 0 || fstat(l->fd, &st) < 0)
                        return;
        } while ((!locked || st.st_nlink == 0) && clock_mono_ms() < until_ms &&
                 kpool_pause(k->pool, LOCK_POLL_MS) == 0);
        l->count = st.st_size;
        l->last_ms = (int64_t)st.st_mtim.tv_sec * 1000;
}

/* Errors are ignored here: without the file, the limit of each process still holds. */
static void ledger_write(const struct ledger *l, int64_t count, int64_t last_ms)
{
        const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)(last_ms / 1000)}};

        if (count == 0)
                (void)unlinkat(l->dir_fd, l->name, 0);
        else if (ftruncate(l->fd, count) == 0)
                (void)futimens(l->fd, times);
}

static void ledger_clear(const struct ledger *l)
{
        ledger_write(l, 0, 0);
        (void)unlinkat(l->dir_fd, l->other_name, 0);
        (void)unlinkat(l->dir_fd, l->extra_name, 0);
}

static int64_t pause_left_ms(const struct ledger *l)
{
        int64_t pause_ms = pauses_ms[MIN((size_t)l->count, ARRAY_SIZE(pauses_ms) - 1)];

        /* The clock may have been set back. */
        return pause_ms - llabs(clock_real_ms() - l->last_ms);
}

/* Only once, because a broker may be unable to reach a ZooKeeper that serves. The shortest pause is over
 * before the broker would have reconnected. */
static bool takes_extra_request(struct kafka *k, const struct kafka_node *n, const struct ledger *l)
{
        cleanup_with(closep) int fd = -1;

        if (l->count > 1 && faccessat(l->dir_fd, l->extra_name, F_OK, 0) < 0 &&
            kafka_zookeeper_state(k, n) == ZOOKEEPER_SERVES)
                fd = openat(l->dir_fd, l->extra_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        return fd >= 0;
}

static int fail_pending(struct kafka *k, enum kafka_resource resource, const struct kafka_node *n,
                        const struct kpool_call *call)
{
        return kafka_fail(k, -EBUSY, "broker %" PRId32 " has not responded to %s; %s", n->id, call->api->name,
                          resources[resource].suspect);
}

int kafka_ask_blocking(struct kafka *k, enum kafka_resource resource, const struct kafka_node *to,
                       int16_t key, const void *body, void *response)
{
        struct kpool_call call = kafka_call(k, to, key, body, response);
        cleanup_with(ledger_done) struct ledger l = {.dir_fd = -1, .fd = -1};
        int earlier = kpool_collect(k->pool, &call);
        bool extra;

        if (earlier == -EINPROGRESS)
                return fail_pending(k, resource, to, &call);
        ledger_open(k, to, resource, &l);
        if (earlier == 0)
                ledger_clear(&l);
        ledger_read(k, &l);
        /* A sidecar that is restarted during a request leaves a count of one. Unlike a stop, the doctor does
         * not retry, and would report a healthy broker as unresponsive. */
        if (k->request->op == DRIVER_EXAMINE && l.count == 1 && pause_left_ms(&l) > 0) {
                closep(&l.fd);
                (void)!kpool_pause(k->pool, pause_left_ms(&l) + 1); /* if cancelled, the pause applies */
                ledger_read(k, &l);
        }
        extra = pause_left_ms(&l) > 0;
        if (extra && !(resource == KAFKA_STORE && takes_extra_request(k, to, &l)))
                return kafka_fail(k, -EBUSY,
                                  "broker %" PRId32
                                  " did not respond to an earlier %s; %s. To spare its request "
                                  "threads, the next one follows in %" PRId64
                                  " s; if the cause is fixed, delete %.200s/%.240s",
                                  to->id, call.api->name, resources[resource].suspect,
                                  pause_left_ms(&l) / 1000 + 1, l.dir, l.name);
        if (!extra)
                ledger_write(&l, l.count + 1, clock_real_ms());
        kpool_run_and_watch(k->pool, &call, k->timeout_ms, &k->arena);
        if (call.result == -EINPROGRESS)
                return fail_pending(k, resource, to, &call);
        if (call.result == 0)
                ledger_clear(&l);
        else if (call.result != -ECANCELED) /* it was not sent, or the broker has exited */
                ledger_write(&l, l.count, l.last_ms);
        return kafka_result(k, &call);
}

void kafka_forget_blocked(struct kafka *k)
{
        char path[PATH_MAX];
        DIR *dir;
        cleanup_with(closep) int fd = open_dir(k, path);

        dir = fd >= 0 ? opendir(path) : NULL;
        for (const struct dirent *e; dir && (e = readdir(dir));)
                if (strncmp(e->d_name, PREFIX, strlen(PREFIX)) == 0)
                        (void)unlinkat(fd, e->d_name, 0);
        if (dir)
                (void)closedir(dir);
}

static bool can_serve(const struct kafka *k, const struct kafka_node *n)
{
        return n && n->registered && (node_responds(n) || !k->round->via);
}

const struct kafka_node *kafka_home(const struct kafka *k)
{
        const struct kafka_view *v = &k->round->view;
        int32_t id = k->request->broker >= 0 ? k->request->broker : k->local_id;
        const struct kafka_node *home = view_node(v, id);
        uint32_t best = UINT32_MAX;

        if (can_serve(k, home))
                return home;
        /* The next ID in a circle: the same at each poll, and different for different nodes. */
        home = NULL;
        for (const struct kafka_node *n = v->nodes; n < v->nodes + v->n_nodes; n++) {
                if (can_serve(k, n) && (uint32_t)n->id - (uint32_t)id <= best) {
                        best = (uint32_t)n->id - (uint32_t)id;
                        home = n;
                }
        }
        return home;
}

int kafka_probe_store(struct kafka *k, const struct kafka_node *to, const char *topic)
{
        struct wire_str key = wire_str("min.insync.replicas");
        struct describe_configs_request_resource resource = {CONFIG_ENTITY_TOPIC, wire_str(topic), {&key, 1}};
        const struct kafka_node *home = kafka_home(k);
        struct describe_configs_response res;
        int r;

        if (k->round->store_responds || k->round->view.kraft || !home || home == to)
                return 0;
        r = kafka_ask_blocking(k, KAFKA_STORE, home, KEY_DESCRIBE_CONFIGS,
                               &(struct describe_configs_request){.resources = {&resource, 1}}, &res);
        k->round->store_responds = r == 0;
        /* A broker that is starting or stopping says nothing about ZooKeeper. */
        return r == -EBUSY || r == -ENOMEM || r == -ECANCELED ? r : 0;
}
