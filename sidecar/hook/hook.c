/* stepdown-hook: the lifecycle hooks of a broker container whose image lacks Stepdown's programs.
 *
 * It is linked statically, so it runs on any Linux image. The sidecar does all the work. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sysexits.h>
#include <time.h>

#include "base/json_get.h"
#include "base/util.h"

#define DEFAULT_SOCKET "/run/stepdown-sidecar/ctl.sock"
#define GRACE_VARIABLE "TERMINATION_GRACE_PERIOD_SECONDS"
#define RESERVE_S      30 /* the default of drain.reserve */
#define ABSENCE_S      60 /* if the grace period is unknown, a longer wait could get the broker killed */
#define START_S        10
#define SILENCE_S      10 /* during a drain the sidecar sends a status every second */
#define RETRY          (-1)

static const char usage[] =
        "usage: stepdown-hook prestop | poststart | install FILE\n\n"
        "  prestop       wait until the sidecar reports that the broker can stop\n"
        "  poststart     tell the sidecar that the broker has restarted; always succeeds\n"
        "  install FILE  copy this program to FILE, from an init container\n\n"
        "The sidecar's socket is $STEPDOWN_SIDECAR_CONTROL_SOCKET, or " DEFAULT_SOCKET ".\n"
        "Without a sidecar, prestop waits until 30 seconds of $" GRACE_VARIABLE " remain,\n"
        "or for 60 seconds if that is unset.\n";

static void fclosep(FILE **f)
{
        if (*f)
                (void)fclose(*f);
}

static const char *socket_path(void)
{
        const char *path = getenv("STEPDOWN_SIDECAR_CONTROL_SOCKET");

        return path ? path : DEFAULT_SOCKET;
}

static time_t now_s(void)
{
        struct timespec t;

        (void)clock_gettime(CLOCK_MONOTONIC, &t);
        return t.tv_sec;
}

/* Until when a stop may wait and still leave the broker time for its own shutdown. 0: unknown. */
static time_t stop_deadline_s(void)
{
        long grace_s = strtol(getenv(GRACE_VARIABLE) ?: "", NULL, 10);

        return grace_s > 0 ? now_s() + MAX(grace_s - RESERVE_S, 1) : 0;
}

/* A stream of the responses to @request, or NULL. */
static FILE *ask(const char *request)
{
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        const struct timeval silence = {.tv_sec = SILENCE_S};
        cleanup_with(closep) int fd = socket(AF_UNIX, SOCK_STREAM, 0);
        FILE *f;

        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", socket_path());
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof(silence)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof(silence)) < 0 ||
            connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
                return NULL;
        (void)send(fd, request, strlen(request), MSG_NOSIGNAL); /* a rejection arrives as a response */
        f = fdopen(fd, "r");
        if (f)
                fd = -1;
        return f;
}

/* The exit status that a response calls for, or RETRY. */
static int judge(const json_t *response, bool needs_verdict)
{
        static const char *const safe[] = {"cleared", "drained", "cluster-stop", "stale", "unknown-broker"};
        const json_t *status = json_object_get(response, "status");
        const char *error = json_get_text(response, "error"), *verdict = json_get_text(status, "verdict");
        const char *unprotected = json_get_text(status, "unprotected"),
                   *message = json_get_text(status, "message");

        if (strcmp(error, "permission_denied") == 0) {
                (void)fprintf(stderr,
                              "stepdown-hook: the sidecar rejects user %u: give both containers the same "
                              "runAsUser\n",
                              (unsigned)geteuid());
                return EX_NOPERM;
        }
        if (!status || (needs_verdict && !verdict[0]))
                return RETRY;
        if (!needs_verdict)
                return EX_OK;
        if (unprotected[0])
                printf("stepdown-hook: %s, UNPROTECTED: %s\n", verdict, unprotected);
        else
                printf("stepdown-hook: %s%s%s\n", verdict, message[0] ? ": " : "", message);
        for (size_t i = 0; i < ARRAY_SIZE(safe); i++)
                if (strcmp(verdict, safe[i]) == 0)
                        return EX_OK;
        return EX_TEMPFAIL;
}

static int exchange(const char *request, bool needs_verdict, time_t *heard_s)
{
        cleanup_with(fclosep) FILE *f = ask(request);
        int status = RETRY;

        while (f && status == RETRY) {
                json_t *response = json_loadf(f, JSON_DISABLE_EOF_CHECK, NULL);
                bool ok = json_get_flag(response, "ok");

                status = judge(response, needs_verdict);
                json_decref(response);
                if (!ok)
                        break;
                *heard_s = now_s();
        }
        return status;
}

/* A repeated request joins the drain in progress. The retries end at @deadline_s, or if that is 0, after
 * @patience_s without a response. */
static int request(const char *text, bool needs_verdict, time_t deadline_s, time_t patience_s)
{
        time_t heard_s = now_s();
        int status;

        while ((status = exchange(text, needs_verdict, &heard_s)) == RETRY) {
                if (now_s() >= (deadline_s ?: heard_s + patience_s)) {
                        (void)fprintf(stderr, "stepdown-hook: no sidecar responds at %s\n", socket_path());
                        return EX_UNAVAILABLE;
                }
                (void)nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL);
        }
        return status;
}

static int install(const char *path)
{
        cleanup_with(closep) int from = open("/proc/self/exe", O_RDONLY);
        cleanup_with(closep) int to = from < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC, 0755);
        ssize_t n = to < 0 || fchmod(to, 0755) < 0 ? -1 : 1;

        while (n > 0)
                n = sendfile(to, from, NULL, 1 << 20);
        if (n < 0)
                (void)fprintf(stderr, "stepdown-hook: cannot install %s: %s\n", path, strerror(errno));
        return n < 0 ? EX_CANTCREAT : EX_OK;
}

int main(int argc, char **argv)
{
        bool help = argc == 2 && strcmp(argv[1], "--help") == 0;

        /* A StatefulSet replaces its pods, so deleting all of them is no cluster shutdown. */
        if (argc == 2 && strcmp(argv[1], "prestop") == 0)
                return request(
                        "{\"op\":\"drain\",\"subscribe\":true,\"before_stop\":true,\"intent\":\"restart\","
                        "\"local_stop\":true,\"reason\":\"pod termination\",\"requested_by\":\"preStop\"}\n",
                        true, stop_deadline_s(), ABSENCE_S);
        /* The kubelet kills a container whose postStart hook fails. */
        if (argc == 2 && strcmp(argv[1], "poststart") == 0) {
                (void)request("{\"op\":\"restarted\"}\n", false, 0, START_S);
                return EX_OK;
        }
        if (argc == 3 && strcmp(argv[1], "install") == 0)
                return install(argv[2]);
        (void)fputs(usage, help ? stdout : stderr);
        return help ? EX_OK : EX_USAGE;
}
