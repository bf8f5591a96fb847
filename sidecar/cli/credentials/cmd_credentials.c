/* stepdown credentials: the CA, certificates and passwords of a cluster, in a directory. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/file.h>

#include "base/fs.h"
#include "cli/common/json_out.h"
#include "cli/common/verbs.h"
#include "cli/credentials/authority.h"
#include "cli/credentials/secret_files.h"

#define HOSTS_MAX        500
#define NAME_MAX_BYTES   253
#define LABEL_MAX_BYTES  63
#define LABEL_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define SERVICE_NAMES    4

struct options {
        const char *dir, *hosts, *namespace;
        bool json;
};

static const struct cli_option options[] = {
        {"dir", CLI_STRING, offsetof(struct options, dir), "DIR", "where the files are kept", 0, 0},
        {"hosts", CLI_STRING, offsetof(struct options, hosts), "NAMES",
         "host names or addresses, separated by commas; with --namespace, further names", 0, 0},
        {"namespace", CLI_STRING, offsetof(struct options, namespace), "NAME",
         "the Kubernetes namespace of the brokers", 0, 0},
        {"json", CLI_FLAG, offsetof(struct options, json), NULL, "print JSON", 0, 0},
};

struct job {
        struct options o;
        char *hosts[HOSTS_MAX + 1]; /* ends with NULL */
        struct authority ca;
        json_t *written;
        bool has_warned;
        struct reason why;
};

/* A name also becomes a directory, so it must not be a path. */
static bool is_host(const char *name, bool may_be_wildcard)
{
        struct in6_addr address;

        if (inet_pton(AF_INET6, name, &address) > 0)
                return true;
        if (strlen(name) > NAME_MAX_BYTES)
                return false;
        if (may_be_wildcard && strncmp(name, "*.", 2) == 0)
                name += 2;
        for (;;) {
                size_t len = strspn(name, LABEL_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");

                if (len == 0 || len > LABEL_MAX_BYTES)
                        return false;
                if (name[len] != '.')
                        return name[len] == '\0';
                name += len + 1;
        }
}

static int read_names(struct job *j, char *list)
{
        const char *space = j->o.namespace;
        size_t n = 0;

        if (space && (space[strspn(space, LABEL_CHARACTERS)] || !is_host(space, false)))
                return reason_set(&j->why,
                                  "--namespace must have 1 to 63 lower-case letters, digits or hyphens");
        for (char *name; (name = strsep(&list, ", \t\r\n"));) {
                if (!*name)
                        continue;
                if (n == HOSTS_MAX)
                        return reason_set(&j->why, "--hosts takes at most %d names at a time", HOSTS_MAX);
                if (!is_host(name, space))
                        return reason_set(
                                &j->why,
                                "'%.100s' in --hosts must be a host name or an address, without a port",
                                name);
                j->hosts[n++] = name;
        }
        return n > 0 || space ? 0 : reason_set(&j->why, "specify --hosts or --namespace");
}

/* @r is 1 if @path was written. */
static int note(struct job *j, const char *path, int r)
{
        if (r > 0 && !j->o.json)
                printf("Wrote %s/%s\n", j->o.dir, path);
        if (r > 0)
                json_array_append_new(j->written, json_string(path));
        return MIN(r, 0);
}

static int make_dir(struct job *j, const char *dir)
{
        int r = fs_mkdir_p(dir, 0700);

        return r < 0 ? reason_set(&j->why, "cannot create %.400s: %s", dir, strerror(-r)) : 0;
}

static int provide_for_host(struct job *j, char *host)
{
        char dir[NAME_MAX_BYTES + 8];

        (void)snprintf(dir, sizeof(dir), "hosts/%s", host);
        return make_dir(j, dir)
                       ?: note(j, dir, authority_provide(&j->ca, dir, (char *[]){host, NULL}, &j->why));
}

static bool is_listed(const struct job *j, const char *host)
{
        for (char *const *listed = j->hosts; *listed; listed++)
                if (strcmp(*listed, host) == 0)
                        return true;
        return false;
}

/* A host that an earlier run has added still needs its certificate. It may be retired, so its failure is only
 * a warning. */
static void renew_unlisted_hosts(struct job *j)
{
        glob_t found = {0};

        if (glob("hosts/*/tls.crt", 0, NULL, &found) != 0)
                return;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                char *host = found.gl_pathv[i] + strlen("hosts/");

                *strchr(host, '/') = '\0';
                if (is_listed(j, host) || !is_host(host, false) || provide_for_host(j, host) == 0)
                        continue;
                (void)fprintf(stderr, "stepdown credentials: warning: hosts/%s was not renewed: %s\n", host,
                              j->why.text);
                j->has_warned = true;
        }
        globfree(&found);
}

static int provide_for_namespace(struct job *j)
{
        static const char *const around[SERVICE_NAMES][2] = {{"stepdown-bootstrap", ".svc"},
                                                             {"stepdown-bootstrap", ".svc.cluster.local"},
                                                             {"stepdown-bootstrap", ""},
                                                             {"*.stepdown-brokers", ".svc"}};
        char services[SERVICE_NAMES][NAME_MAX_BYTES], short_name[] = "stepdown-bootstrap";
        char *names[1 + SERVICE_NAMES + HOSTS_MAX + 1] = {short_name};
        int r;

        for (size_t i = 0; i < SERVICE_NAMES; i++) {
                (void)snprintf(services[i], sizeof(services[i]), "%s.%s%s", around[i][0], j->o.namespace,
                               around[i][1]);
                names[1 + i] = services[i];
        }
        memcpy(names + 1 + SERVICE_NAMES, j->hosts, sizeof(j->hosts));
        r = note(j, SHARED_DIR "/tls.crt", authority_provide(&j->ca, SHARED_DIR, names, &j->why));
        return r
                       ?: note(j, "secret.yaml",
                               secret_provide_manifest("secret.yaml", j->o.namespace, authority_id(&j->ca),
                                                       &j->why));
}

/* `helm template` cannot read the cluster, so it needs a certificate and a token that never change. They have
 * a CA of their own, so that the gate depends on no renewal of the brokers' certificate or of their CA. */
static int provide_for_gate(struct job *j)
{
        cleanup_with(authority_done) struct authority ca = {.certificate_path = GATE_DIR "/ca.crt",
                                                            .key_path = GATE_DIR "/ca.key",
                                                            .is_long_lived = true};
        char service[NAME_MAX_BYTES];
        int r;

        (void)snprintf(service, sizeof(service), "stepdown-gate.%s.svc", j->o.namespace);
        r = make_dir(j, GATE_DIR) ?: note(j, ca.certificate_path, authority_open(&ca, &j->why));
        r = r
                    ?: note(j, GATE_DIR "/tls.crt",
                            authority_provide(&ca, GATE_DIR, (char *[]){service, NULL}, &j->why));
        r = r ?: note(j, GATE_DIR "/token", secret_provide_password(GATE_DIR "/token", "", &j->why));
        r = r
                    ?: note(j, GATE_DIR "/secret.yaml",
                            secret_provide_gate_manifest(GATE_DIR "/secret.yaml", j->o.namespace,
                                                         authority_id(&ca), &j->why));
        return r
                       ?: note(j, GATE_DIR "/values.yaml",
                               secret_provide_gate_values(GATE_DIR "/values.yaml", &j->why));
}

static int provide_all(struct job *j)
{
        static const struct {
                const char *path, *prefix;
        } passwords[] = {{SHARED_DIR "/broker", ""},
                         {SHARED_DIR "/admin", ""},
                         {SHARED_DIR "/token", ""},
                         {SHARED_DIR "/digest", "stepdown:"}};
        bool has_lost_ca = access("client.properties", F_OK) == 0 && access(j->ca.key_path, F_OK) < 0 &&
                           access(j->ca.certificate_path, F_OK) < 0;

        /* A running cluster would trust no certificate of a new one. */
        if (has_lost_ca)
                return reason_set(
                        &j->why, "the CA is missing; restore %s, or use an empty directory for a new cluster",
                        j->ca.key_path);

        int r = make_dir(j, SHARED_DIR) ?: note(j, j->ca.certificate_path, authority_open(&j->ca, &j->why));

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(passwords); i++)
                r = note(j, passwords[i].path,
                         secret_provide_password(passwords[i].path, passwords[i].prefix, &j->why));
        r = r ?: note(j, "client.properties", secret_provide_client("client.properties", &j->why));
        if (j->o.namespace)
                return r ?: provide_for_namespace(j) ?: provide_for_gate(j);
        for (char **host = j->hosts; r == 0 && *host; host++)
                r = provide_for_host(j, *host);
        if (r == 0)
                renew_unlisted_hosts(j);
        return r;
}

static int provide_in_dir(struct job *j)
{
        cleanup_with(closep) int fd = -1;

        if (make_dir(j, j->o.dir) < 0)
                return -EINVAL;
        fd = open(j->o.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || fchdir(fd) < 0)
                return reason_set(&j->why, "cannot enter the directory: %s", strerror(errno));
        (void)flock(fd, LOCK_EX); /* concurrent runs would mix two CAs; NFS cannot lock a directory */
        return provide_all(j);
}

static int run(const struct cli_verb *verb, int argc, char **argv)
{
        json_auto_t *written = json_array();
        struct job j = {.ca = {.certificate_path = SHARED_DIR "/ca.crt", .key_path = "ca.key"},
                        .written = written};
        cleanup_with(freep) char *hosts = NULL;
        int r;

        if (!cli_begin(verb, argc, argv, &j.o, NULL, &r))
                return r;
        if (!j.o.dir || !*j.o.dir)
                return cli_usage(verb, "specify --dir");
        hosts = strdup(j.o.hosts ?: "");
        if (!hosts || !written)
                return cli_fail(CLI_FAILED, verb->name, "out of memory");
        if (read_names(&j, hosts) < 0)
                return cli_usage(verb, "%s", j.why.text);
        r = provide_in_dir(&j);
        authority_done(&j.ca);
        if (r < 0)
                return cli_fail(CLI_FAILED, verb->name, "in %s: %s", j.o.dir, j.why.text);
        if (j.o.json)
                json_out_print(json_pack("{s:O}", "written", written));
        else if (json_array_size(written) == 0 && !j.has_warned)
                puts("All credentials are current.");
        return CLI_OK;
}

static const struct cli_exit_row exits[] = {{CLI_OK, ""}, {CLI_FAILED, ""}, {CLI_USAGE, ""}, {0}};

const struct cli_verb cli_verb_credentials = {
        .name = "credentials",
        .synopsis = "--dir DIR [OPTIONS]",
        .summary = "create a cluster's certificates and passwords",
        .details = "Run it again to add hosts, and to renew every host's certificate in its last 60 days. It "
                   "never "
                   "replaces the CA or a password.",
        .examples = "stepdown credentials --dir credentials --hosts b1,b2,b3\n"
                    "stepdown credentials --dir credentials --namespace streams",
        .options = options,
        .n_options = ARRAY_SIZE(options),
        .exits = exits,
        .run = run,
};
