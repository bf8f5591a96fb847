#include "cli/dev/dev_run.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/signals.h"
#include "cli/dev/dev_net.h"
#include "cli/dev/dev_sessions.h"
#include "cli/dev/dev_settings.h"
#include "cli/dev/dev_watcher.h"

#define START_SECONDS 120
#define POLL_NS       20000000
#define WATCH_NS      250000000

struct startup {
        struct dev_cluster *cluster;
        sigset_t interrupts;
        int64_t deadline_ms;
        const struct dev_process *awaited;
        int64_t report_ms; /* when to report the wait for it; INT64_MAX: done */
};

static int start(struct dev_process *p, const char *const *argv)
{
        int r = dev_process_is_running(p) ? 0 : dev_process_start(p, argv);

        return r < 0 ? dev_fail(r, "cannot start %s (%s): %s", p->label, argv[0], strerror(-r)) : 0;
}

static int fail_with_log(const struct dev_cluster *c, const struct dev_process *p, int error,
                         const char *what)
{
        (void)dev_fail(error, "%s %s; %s/%s/%s.log ends with:", p->label, what, c->dir, p->dir, p->name);
        dev_process_print_log(p, stderr);
        return error;
}

static const struct dev_process *find_exited(const struct dev_cluster *c, const struct dev_process *awaited)
{
        if (!dev_process_is_running(&c->zookeeper))
                return &c->zookeeper;
        for (const struct dev_broker *b = c->brokers; b < c->brokers + c->n_brokers; b++) {
                if ((b->process.started || awaited != &c->zookeeper) && !dev_process_is_running(&b->process))
                        return &b->process;
                if ((b->sidecar.started || awaited == &b->sidecar) && !dev_process_is_running(&b->sidecar))
                        return &b->sidecar;
        }
        return NULL;
}

static void report_wait(struct startup *s, const struct dev_process *p, const char *purpose)
{
        if (s->awaited != p) {
                s->awaited = p;
                s->report_ms = clock_mono_ms() + DEV_SILENT_MS;
        }
        if (clock_mono_ms() < s->report_ms)
                return;
        s->report_ms = INT64_MAX;
        (void)dev_fail(0, "waiting for %s to %s; its log is %s/%s/%s.log", p->label, purpose, s->cluster->dir,
                       p->dir, p->name);
}

/* The pause between two probes of @awaited. Fails if waiting longer is pointless. -ERESTART, silently: a
 * process that was already running has exited, as it does just after a signal, and needs a start. */
static int keep_waiting(struct startup *s, const struct dev_process *awaited, const char *purpose)
{
        const struct dev_process *exited;

        if (sigtimedwait(&s->interrupts, NULL, &(struct timespec){.tv_nsec = POLL_NS}) > 0)
                return dev_fail(-EINTR, "interrupted; stopping the processes that were started");
        exited = find_exited(s->cluster, awaited);
        if (exited && exited->started)
                return fail_with_log(s->cluster, exited, -ESRCH, "exited during startup");
        if (clock_mono_ms() > s->deadline_ms)
                return fail_with_log(s->cluster, awaited, -ETIMEDOUT, "did not become ready in time");
        report_wait(s, awaited, purpose);
        return exited ? -ERESTART : 0;
}

static int start_zookeeper(struct startup *s, const char *java)
{
        /* The JVM options favour a fast start and a small footprint. */
        const char *const argv[] = {java,
                                    "-Xmx256m",
                                    "-XX:TieredStopAtLevel=1",
                                    "-XX:+UseSerialGC",
                                    "-XX:-UsePerfData",
                                    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                                    "-Dzookeeper.jmx.log4j.disable=true",
                                    "-Dzookeeper.preAllocSize=4096",
                                    "-cp",
                                    (DEV_ZOOKEEPER_JAR ":/usr/share/java/slf4j-simple.jar"),
                                    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                                    "./zoo.cfg",
                                    NULL};
        struct dev_cluster *c = s->cluster;
        bool has_sessions = access("zookeeper/data", F_OK) == 0;
        int r = start(&c->zookeeper, argv);

        while (r == 0 && !dev_zookeeper_is_ready(c->zookeeper_port))
                r = keep_waiting(s, &c->zookeeper, "load its data");
        if (r == 0 && has_sessions && c->zookeeper.started)
                dev_sessions_release(c);
        return r;
}

static int start_brokers(struct startup *s, const struct dev_programs *programs)
{
        struct dev_cluster *c = s->cluster;
        struct dev_broker *end = c->brokers + c->n_brokers;
        cleanup_with(dev_command_done) struct dev_command broker = {0};
        int r = dev_settings_command(c->settings, programs->broker, "broker.yaml", &broker);

        for (struct dev_broker *b = c->brokers; r == 0 && b < end; b++)
                r = start(&b->process, broker.argv);
        for (struct dev_broker *b = c->brokers; b < end; b++)
                while (r == 0 && !dev_broker_is_ready(b->admin_port, c->n_brokers))
                        r = keep_waiting(s, &b->process,
                                         "load its logs, register in ZooKeeper and see all brokers");
        for (struct dev_broker *b = c->brokers; r == 0 && b < end; b++)
                r = start(&b->sidecar,
                          (const char *const[]){programs->sidecar, "--config", "sidecar.yaml", NULL});
        for (struct dev_broker *b = c->brokers; b < end; b++)
                while (r == 0 && !dev_sidecar_is_ready(b->sidecar.dir))
                        r = keep_waiting(s, &b->sidecar, "open its socket");
        return r;
}

/* With @hurry, a broker gets two requests, so that it skips its controlled shutdown but still flushes. */
static int stop(const struct dev_process *p, bool hurry)
{
        int r;

        if (hurry)
                dev_process_signal(p, SIGINT);
        r = dev_process_stop(p, SIGTERM);
        return r < 0 ? dev_fail(r, "cannot stop %s: %s", p->label, strerror(-r)) : 0;
}

/* ZooKeeper stops last, so that the brokers can close their sessions and the next start need not wait for
 * them to expire. */
static int stop_processes(const struct dev_cluster *c, bool all)
{
        int r = 0;

        for (const struct dev_broker *b = c->brokers; b < c->brokers + c->n_brokers; b++) {
                if (all || b->sidecar.started)
                        r = stop(&b->sidecar, false) ?: r;
                if (all || b->process.started)
                        r = stop(&b->process, true) ?: r;
        }
        if (all || c->zookeeper.started)
                r = stop(&c->zookeeper, false) ?: r;
        if (dev_cluster_is_down(c))
                r = dev_watcher_dismiss(c) ?: r;
        return r;
}

static sigset_t interrupt_signals(void)
{
        sigset_t set;

        (void)sigemptyset(&set);
        (void)sigaddset(&set, SIGINT);
        (void)sigaddset(&set, SIGTERM);
        if (!signals_ignored_hangup())
                (void)sigaddset(&set, SIGHUP);
        return set;
}

int dev_run_up(struct dev_cluster *c, const struct dev_programs *programs)
{
        struct startup s = {.cluster = c,
                            .interrupts = interrupt_signals(),
                            .deadline_ms = clock_mono_ms() + START_SECONDS * INT64_C(1000)};
        int r;

        (void)sigprocmask(SIG_BLOCK, &s.interrupts, NULL);
        /* Ctrl-C also ends the reader of a pipeline, and the cleanup must outlive it. */
        (void)signal(SIGPIPE, SIG_IGN);

        do
                r = dev_watcher_start(c) ?: start_zookeeper(&s, programs->java) ?: start_brokers(&s, programs);
        while (r == -ERESTART);
        if (r < 0)
                (void)stop_processes(c, false); /* reports its own failures */
        return r;
}

int dev_run_down(const struct dev_cluster *c)
{
        return stop_processes(c, true);
}

/* Returns true after an interrupt, and false once ZooKeeper has exited. */
static bool wait_for_end(const struct dev_cluster *c)
{
        const sigset_t interrupts = interrupt_signals();

        while (dev_process_is_running(&c->zookeeper)) {
                if (sigtimedwait(&interrupts, NULL, &(struct timespec){.tv_nsec = WATCH_NS}) > 0)
                        return true;
                /* As a container's first process, this one also inherits the brokers that a roll starts. */
                while (waitpid(-1, NULL, WNOHANG) > 0)
                        continue;
        }
        return false;
}

int dev_run_foreground(const struct dev_cluster *c)
{
        bool interrupted;
        int r;

        dev_cluster_unlock(c);
        interrupted = wait_for_end(c);
        r = dev_cluster_lock(c);
        if (r < 0)
                return r;
        /* `stepdown dev down` stops ZooKeeper last, so brokers that outlive it mean that it has failed. */
        if (!interrupted && dev_cluster_has_running_brokers(c) && !dev_process_is_running(&c->zookeeper))
                r = fail_with_log(c, &c->zookeeper, -ESRCH, "exited");
        /* Otherwise a later `stepdown dev up` has started what runs now. */
        return interrupted || r < 0 ? dev_run_down(c) ?: r : 0;
}

int dev_run_stop_broker(const struct dev_broker *b)
{
        return stop(&b->process, false);
}
