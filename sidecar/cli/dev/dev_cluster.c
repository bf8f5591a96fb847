#include "cli/dev/dev_cluster.h"

#include <dirent.h>
#include <fcntl.h>
#include <jansson.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "cli/dev/dev_net.h"

#define STATE_FILE   "stepdown-dev.json"
#define CONFIG_BYTES 65536
#define USER_MARKER  "# Add your settings below this line. stepdown dev up rewrites the lines above it.\n"

static void name_processes(struct dev_cluster *c)
{
        c->zookeeper = (struct dev_process){.dir = "zookeeper", .name = "zookeeper", .label = "ZooKeeper"};
        for (int i = 0; i < DEV_BROKERS_MAX; i++) {
                struct dev_broker *b = &c->brokers[i];

                (void)snprintf(b->process.dir, sizeof(b->process.dir), "broker-%d", i + 1);
                b->sidecar = b->process;
                b->process.name = "broker";
                b->sidecar.name = "sidecar";
                (void)snprintf(b->process.label, sizeof(b->process.label), "broker %d", i + 1);
                (void)snprintf(b->sidecar.label, sizeof(b->sidecar.label), "sidecar %d", i + 1);
        }
}

static bool is_port(int port)
{
        return port > 0 && port <= UINT16_MAX;
}

static int load_state(struct dev_cluster *c)
{
        json_auto_t *state = json_load_file(STATE_FILE, 0, NULL);
        json_t *brokers = NULL;
        bool ok =
                json_unpack(state, "{s:i,s:o}", "zookeeper", &c->zookeeper_port, "brokers", &brokers) == 0 &&
                is_port(c->zookeeper_port) && json_array_size(brokers) > 0 &&
                json_array_size(brokers) <= DEV_BROKERS_MAX;

        for (size_t i = 0; ok && i < json_array_size(brokers); i++) {
                struct dev_broker *b = &c->brokers[c->n_brokers++];

                ok = json_unpack(json_array_get(brokers, i), "{s:i,s:i}", "kafka", &b->kafka_port, "admin",
                                 &b->admin_port) == 0 &&
                     is_port(b->kafka_port) && is_port(b->admin_port);
        }
        return ok ? 0
                  : dev_fail(-EBADMSG, "%s/" STATE_FILE " is damaged; restore it or use another --dir",
                             c->dir);
}

static int save_state(const struct dev_cluster *c)
{
        json_auto_t *state = json_pack("{s:i,s:[]}", "zookeeper", c->zookeeper_port, "brokers");
        cleanup_with(freep) char *text = NULL;
        int r = 0;

        for (int i = 0; i < c->n_brokers && r == 0; i++)
                r = json_array_append_new(json_object_get(state, "brokers"),
                                          json_pack("{s:i,s:i}", "kafka", c->brokers[i].kafka_port, "admin",
                                                    c->brokers[i].admin_port));
        text = r == 0 ? json_dumps(state, JSON_INDENT(2)) : NULL;
        r = text ? fs_write_atomic("./" STATE_FILE, text, strlen(text)) : -ENOMEM;
        return r < 0 ? dev_fail(r, "cannot write %s/" STATE_FILE ": %s", c->dir, strerror(-r)) : 0;
}

static bool is_empty_directory(void)
{
        DIR *d = opendir(".");
        bool empty = d;

        for (const struct dirent *e; empty && (e = readdir(d));)
                empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
                        strcmp(e->d_name, STATE_FILE ".tmp") == 0;
        if (d)
                (void)closedir(d);
        return empty;
}

static int enter_and_lock(const char *dir)
{
        cleanup_with(closep) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0 || fchdir(fd) < 0)
                return dev_fail(-EIO, "cannot open %s: %s", dir, strerror(errno));
        /* Its owner could replace the configuration, or plant links that redirect the logs. */
        if (st.st_uid != geteuid())
                return dev_fail(-EPERM, "%s belongs to another user; use another --dir", dir);
        if (flock(fd, LOCK_EX) < 0)
                return dev_fail(-EIO, "cannot lock %s: %s", dir, strerror(errno));
        (void)TAKE_FD(fd); /* holds the lock */
        return 0;
}

int dev_cluster_open(const char *dir, int n_brokers_if_new, struct dev_cluster *ret)
{
        int r = n_brokers_if_new > 0 ? fs_mkdir_p(dir, 0700) : 0;

        if (r < 0)
                return dev_fail(r, "cannot create %s: %s", dir, strerror(-r));
        r = enter_and_lock(dir);
        if (r < 0)
                return r;
        *ret = (struct dev_cluster){.dir = dir};
        name_processes(ret);
        if (access(STATE_FILE, F_OK) == 0)
                return load_state(ret);
        if (n_brokers_if_new <= 0)
                return dev_fail(-ENOENT, "%s holds no cluster; create one with stepdown dev up", dir);
        if (!is_empty_directory())
                return dev_fail(-ENOTEMPTY, "%s is not empty and holds no cluster; use a new or empty --dir",
                                dir);
        ret->n_brokers = n_brokers_if_new;
        return 0;
}

static int reserve_port(const struct dev_process *p, bool may_move, int *port)
{
        int previous = *port, r;

        if (dev_process_is_running(p) || (previous > 0 && dev_port_reserve(previous) == 0))
                return 0;
        if (!may_move)
                return dev_fail(-EADDRINUSE,
                                "port %d of %s is in use; free it, or run stepdown dev down and up to choose "
                                "another",
                                previous, p->label);
        r = dev_port_reserve_any(port);
        if (r < 0)
                return dev_fail(r, "cannot find a port on 127.0.0.1 for %s: %s", p->label, strerror(-r));
        if (previous > 0)
                (void)dev_fail(0, "port %d is in use, so %s moves to %d; run stepdown dev env again",
                               previous, p->label, *port);
        return 0;
}

static int reserve_ports(struct dev_cluster *c)
{
        /* Running processes would keep using the old addresses. */
        bool may_move = !dev_process_is_running(&c->zookeeper);
        int r;

        for (const struct dev_broker *b = c->brokers; b < c->brokers + c->n_brokers; b++)
                if (dev_process_is_running(&b->process) || dev_process_is_running(&b->sidecar))
                        may_move = false;
        r = reserve_port(&c->zookeeper, may_move, &c->zookeeper_port);
        for (struct dev_broker *b = c->brokers; r == 0 && b < c->brokers + c->n_brokers; b++) {
                r = reserve_port(&b->process, may_move, &b->kafka_port);
                if (r == 0)
                        r = reserve_port(&b->process, may_move, &b->admin_port);
        }
        return r;
}

/* Replaces the generated part of a configuration file and keeps the user's. */
static int write_config(const struct dev_cluster *c, const char *dir, const char *name, const char *generated)
{
        cleanup_with(buf_donep) struct buf old = {0}, text = {0};
        const char *kept;
        char path[64];
        int r;

        (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
        r = fs_mkdir_p(dir, 0700);
        if (r == 0 && access(path, F_OK) == 0)
                r = fs_read_file(path, CONFIG_BYTES, &old);
        kept = buf_cstr(&old);
        if (r == 0 && !kept)
                r = -ENOMEM;
        if (r == 0) {
                kept = strstr(kept, USER_MARKER);
                r = buf_printf(&text, "%s%s", generated, kept ? kept : USER_MARKER);
        }
        if (r == 0)
                r = fs_write_atomic(path, text.data, text.len);
        return r < 0 ? dev_fail(r, "cannot write %s/%s: %s", c->dir, path, strerror(-r)) : 0;
}

static int configure_zookeeper(const struct dev_cluster *c)
{
        char text[512];

        (void)snprintf(text, sizeof(text),
                       "clientPortAddress=127.0.0.1\nclientPort=%d\ndataDir=./data\ntickTime=500\n"
                       "maxSessionTimeout=60000\nmaxClientCnxns=0\nadmin.enableServer=false\n"
                       "autopurge.purgeInterval=1\n",
                       c->zookeeper_port);
        return write_config(c, c->zookeeper.dir, "zoo.cfg", text);
}

static int configure_broker(const struct dev_cluster *c, int index)
{
        const struct dev_broker *b = &c->brokers[index];
        int replicas = MIN(c->n_brokers, 3), r;
        char text[1024];

        (void)snprintf(text, sizeof(text),
                       "broker.id: %d\nlisteners: PLAINTEXT://127.0.0.1:%d\nadmin.listener: 127.0.0.1:%d\n"
                       "zookeeper.connect: 127.0.0.1:%d\nlog.dirs: data\ndefault.replication.factor: %d\n"
                       "offsets.topic.replication.factor: %d\ntransaction.state.log.replication.factor: %d\n"
                       "transaction.state.log.min.isr: %d\n",
                       index + 1, b->kafka_port, b->admin_port, c->zookeeper_port, replicas, replicas,
                       replicas, MAX(replicas - 1, 1));
        r = write_config(c, b->process.dir, "broker.yaml", text);
        if (r < 0)
                return r;
        (void)snprintf(text, sizeof(text),
                       "broker.id: %d\nadmin.endpoints: http://127.0.0.1:%d\ncontrol.socket: sidecar.sock\n"
                       "state.dir: .\nbroker.unit: \"\"\n",
                       index + 1, b->admin_port);
        return write_config(c, b->sidecar.dir, "sidecar.yaml", text);
}

int dev_cluster_configure(struct dev_cluster *c)
{
        int r = reserve_ports(c);

        if (r == 0)
                r = save_state(c);
        if (r == 0)
                r = configure_zookeeper(c);
        for (int i = 0; r == 0 && i < c->n_brokers; i++)
                r = configure_broker(c, i);
        return r;
}

void dev_cluster_print_bootstrap(const struct dev_cluster *c, FILE *to)
{
        for (int i = 0; i < c->n_brokers; i++)
                (void)fprintf(to, "%s127.0.0.1:%d", i ? "," : "", c->brokers[i].kafka_port);
}

void dev_cluster_print_endpoints(const struct dev_cluster *c, FILE *to)
{
        for (int i = 0; i < c->n_brokers; i++)
                (void)fprintf(to, "%shttp://127.0.0.1:%d", i ? "," : "", c->brokers[i].admin_port);
}
