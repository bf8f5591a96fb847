#include "cli/common/deputy.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/json_get.h"

#define MESSAGE_MAX_BYTES (4 << 20)

static struct deputy_work appointed;
static int channel = -1; /* to the deputy, if there is one */

/* --- messages: a length in host byte order, and a JSON object --- */

static int send_full(int fd, const void *data, size_t len)
{
        for (size_t at = 0; at < len;) {
                ssize_t n = TEMP_FAILURE_RETRY(send(fd, (const char *)data + at, len - at, MSG_NOSIGNAL));

                if (n < 0)
                        return -EPIPE;
                at += (size_t)n;
        }
        return 0;
}

static int receive_full(int fd, void *data, size_t len)
{
        for (size_t at = 0; at < len;) {
                ssize_t n = TEMP_FAILURE_RETRY(recv(fd, (char *)data + at, len - at, 0));

                if (n <= 0)
                        return -EPIPE;
                at += (size_t)n;
        }
        return 0;
}

static int send_message(int fd, const json_t *message)
{
        cleanup_with(freep) char *text = json_dumps(message, JSON_COMPACT);
        size_t len = text ? strlen(text) : 0;

        if (!text || len > MESSAGE_MAX_BYTES)
                return text ? -EMSGSIZE : -EINVAL;
        return send_full(fd, &len, sizeof(len)) ?: send_full(fd, text, len);
}

static json_t *receive_message(int fd)
{
        cleanup_with(freep) char *text = NULL;
        size_t len = 0;

        if (receive_full(fd, &len, sizeof(len)) < 0 || len == 0 || len > MESSAGE_MAX_BYTES)
                return NULL;
        text = malloc(len);
        return text && receive_full(fd, text, len) == 0 ? json_loadb(text, len, 0, NULL) : NULL;
}

static json_t *respond(const json_t *request)
{
        json_auto_t *response = json_object();
        int result = response ? appointed.serve(request, response, appointed.userdata) : -ENOMEM;

        return json_object_set_new(response, "result", json_integer(result)) < 0 ? NULL : TAKE_PTR(response);
}

/* --- the deputy --- */

static void on_signal(int signo)
{
        (void)signo;
}

/* An interrupted command still needs its record, and a roll must start the broker that it has stopped. Unlike
 * an ignored signal, a handler is not passed on to the programs that the deputy runs. */
static void outlive_signals(void)
{
        static const int signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                if (signal(signals[i], on_signal) == SIG_IGN)
                        (void)signal(signals[i], SIG_IGN);
}

static _Noreturn void run_deputy(int fd)
{
        outlive_signals();
        deputy_leave_lock();
        for (;;) {
                json_auto_t *request = receive_message(fd), *response = request ? respond(request) : NULL;

                if (!response || send_message(fd, response) < 0)
                        _exit(0);
        }
}

/* --- the command --- */

void deputy_appoint(const struct deputy_work *work)
{
        appointed = *work;
}

int deputy_start(void)
{
        int ends[2], r;
        pid_t pid;

        if (!appointed.serve || (appointed.is_needed && !appointed.is_needed(appointed.userdata)))
                return 0;
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
                return -errno;
        (void)fflush(NULL);
        pid = fork();
        r = pid < 0 ? -errno : 0;
        if (pid <= 0)
                closep(&ends[0]);
        if (pid == 0)
                run_deputy(ends[1]);
        closep(&ends[1]);
        if (r == 0)
                channel = ends[0];
        return r;
}

void deputy_leave_lock(void)
{
        if (!appointed.lock_fd)
                return;
        closep(appointed.lock_fd);
        *appointed.lock_fd = -1;
}

int deputy_call(json_t *request, json_t **ret)
{
        json_auto_t *owned = request, *response = NULL;
        int r = !owned ? -ENOMEM : channel < 0 ? 0 : send_message(channel, owned);

        if (r < 0)
                return r;
        response = channel < 0 ? respond(owned) : receive_message(channel);
        if (!response)
                return channel < 0 ? -ENOMEM : -EPIPE;
        r = (int)json_get_int(response, "result", -EBADMSG);
        if (r >= 0 && ret)
                *ret = TAKE_PTR(response);
        return r;
}
