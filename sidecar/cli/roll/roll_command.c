/* The child waits on a pipe until command_go(): closed instead, which is what a kill of the parent does, it
 * exits. What it says goes to memory of its own, not into a pipe: with nobody left to read, the next line
 * would end an upgrade in its middle. */
#include "cli/roll/roll_command.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/buf.h"
#include "base/json_get.h"
#include "base/process.h"
#include "base/text.h"
#include "cli/common/deputy.h"
#include "drain/main_process.h"

#define KILL_AFTER_MS 5000
#define POLL_MS       20 /* the process may be the deputy's child, which /proc can hide */
#define CHILDREN_MAX  1024
#define STILL_RUNS    256 /* no exit status */

/* --- words --- */

bool command_host_is_sane(const char *host)
{
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%@";

        return host[0] != '\0' && host[0] != '-' && strlen(host) <= 255 &&
               strspn(host, allowed) == strlen(host);
}

static int put_filled(struct buf *out, const char *text, const struct command_place *place, bool *named)
{
        int r = 0;

        while (r == 0 && *text) {
                if (strncmp(text, "{host}", 6) == 0) {
                        r = buf_append_str(out, place->host);
                        text += 6;
                } else if (strncmp(text, "{broker}", 8) == 0) {
                        r = buf_printf(out, "%" PRId32, place->broker);
                        text += 8;
                } else if (named && strncmp(text, "{command}", 9) == 0) {
                        r = buf_append_str(out, place->command);
                        text += 9;
                        *named = true;
                } else {
                        r = buf_append(out, text++, 1);
                }
        }
        return r;
}

static char *fill(const char *text, const struct command_place *place, bool *named)
{
        cleanup_with(buf_donep) struct buf b = {0};
        const char *s;

        buf_init(&b, 0);
        if (put_filled(&b, text, place, named) < 0)
                return NULL;
        s = buf_cstr(&b);
        return s ? strdup(s) : NULL;
}

char *command_fill(const char *template, const struct command_place *place)
{
        return fill(template, place, NULL);
}

/* One word from *@at, which is no blank, into @word (as large as the template). -EINVAL: a quote is left
 * open. */
static int take_word(const char **at, char *word)
{
        const char *p = *at;
        char quote = 0;

        for (; *p && (quote || !strchr(" \t\n", *p)); p++) {
                if (quote && *p == quote)
                        quote = 0;
                else if (!quote && (*p == '\'' || *p == '"'))
                        quote = *p;
                else if (*p == '\\' && quote != '\'' && p[1])
                        *word++ = *++p;
                else
                        *word++ = *p;
        }
        *word = '\0';
        *at = p;
        return quote ? -EINVAL : 0;
}

static int add_word(struct command_words *w, char *word)
{
        if (!word)
                return -ENOMEM;
        if (w->n == COMMAND_WORDS_MAX) {
                free(word);
                return -E2BIG;
        }
        w->words[w->n++] = word;
        return 0;
}

int command_split(const char *template, const struct command_place *place, struct command_words *ret)
{
        cleanup_with(freep) char *word = malloc(strlen(template) + 1);
        struct command_words w = {0};
        const char *at = template;
        bool named = false;
        int r = word ? 0 : -ENOMEM;

        while (r == 0 && *(at += strspn(at, " \t\n"))) {
                r = take_word(&at, word);
                if (r == 0)
                        r = add_word(&w, fill(word, place, &named));
        }
        if (r == 0 && w.n == 0)
                r = -EINVAL;
        if (r == 0 && !named)
                r = add_word(&w, strdup(place->command));
        if (r < 0)
                command_words_done(&w);
        else
                *ret = w;
        return r;
}

void command_words_done(struct command_words *w)
{
        for (int i = 0; i < w->n; i++)
                free(w->words[i]);
        *w = (struct command_words){0};
}

/* --- processes, with the operator's rights --- */

static struct child {
        pid_t pid;        /* 0: unused */
        int gate, output; /* gate: our end of what holds it */
} children[CHILDREN_MAX];

static struct child *find_child(int64_t pid)
{
        for (size_t i = 0; i < ARRAY_SIZE(children); i++)
                if (children[i].pid == pid)
                        return &children[i];
        return NULL;
}

static void forget_child(struct child *c)
{
        closep(&c->gate);
        closep(&c->output);
        c->pid = 0;
}

/* In the child: only what may be called after fork() with other threads around. A group of its own, for
 * Ctrl-C is meant for us, who bring the broker back first. */
static _Noreturn void child(int gate, int output, char *const *words)
{
        int null = open("/dev/null", O_RDWR);
        sigset_t none;
        char go;

        (void)setpgid(0, 0);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        (void)signal(SIGPIPE, SIG_DFL);
        if (null < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0 ||
            dup2(output, STDERR_FILENO) < 0 || read(gate, &go, 1) != 1)
                _exit(126);
        execvp(words[0], words);
        (void)!write(STDERR_FILENO, "cannot be run: ", 15);
        (void)!write(STDERR_FILENO, words[0], strlen(words[0]));
        _exit(127);
}

int command_serve_fork(const struct command_words *words, json_t *response)
{
        struct child *c = find_child(0);
        int gate[2] = {-1, -1};
        int r = 0;

        if (!c)
                return -EAGAIN;
        c->output = memfd_create("command", MFD_CLOEXEC);
        if (c->output < 0 || fcntl(c->output, F_SETFL, O_APPEND) < 0 || pipe2(gate, O_CLOEXEC) < 0)
                r = -errno;
        if (r == 0) {
                c->pid = fork();
                if (c->pid == 0) {
                        (void)close(gate[1]); /* else it would hold itself */
                        child(gate[0], c->output, words->words);
                }
                if (c->pid < 0)
                        r = -errno;
        }
        closep(&gate[0]);
        c->gate = gate[1];
        if (r == 0 && json_object_set_new(response, "born", json_integer(process_start_ticks(c->pid))) < 0)
                r = -ENOMEM;
        if (r < 0) {
                forget_child(c);
                return r;
        }
        (void)setpgid(c->pid, c->pid); /* whoever of the two comes first */
        return c->pid;
}

static json_t *take_output(const struct child *c)
{
        char text[COMMAND_OUTPUT_MAX + 1];
        struct stat st = {0};
        ssize_t n = fstat(c->output, &st) < 0 ? 0
                                              : pread(c->output, text, COMMAND_OUTPUT_MAX,
                                                      MAX(st.st_size - COMMAND_OUTPUT_MAX, (off_t)0));
        json_t *utf8;

        text[MAX(n, (ssize_t)0)] = '\0';
        utf8 = json_string(text);
        for (char *at = text; !utf8 && *at; at++)
                if ((unsigned char)*at > 0x7f)
                        *at = '?';
        return utf8 ?: json_string(text);
}

static int reap_child(struct child *c, json_t *response)
{
        siginfo_t info = {0};

        if (waitid(P_PID, (id_t)c->pid, &info, WEXITED | WNOHANG) < 0)
                return -errno;
        if (info.si_pid == 0)
                return STILL_RUNS;
        (void)json_object_set_new(response, "output", take_output(c)); /* the status matters more */
        forget_child(c);
        return info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
}

int command_serve(const json_t *request, json_t *response)
{
        int64_t pid = json_get_int(request, "pid", -1);
        struct child *c = pid > 0 ? find_child(pid) : NULL;

        if (json_has_text(request, "op", "exists"))
                return process_start_ticks(pid) == json_get_int(request, "born", 0) ? 0 : -ESRCH;
        if (!c)
                return -ESRCH;
        if (json_has_text(request, "op", "reap"))
                return reap_child(c, response);
        if (json_has_text(request, "op", "go")) {
                (void)!write(c->gate, "g",
                             1); /* it cannot be full; and if the child is gone, its end says so */
                closep(&c->gate);
                c->gate = -1;
        } else if (json_has_text(request, "op", "forget")) {
                forget_child(c);
        } else {
                (void)kill(-c->pid, json_has_text(request, "op", "kill") ? SIGKILL : SIGTERM);
        }
        return 0;
}

/* --- processes, in the roll --- */

struct command {
        struct loop_timer *poll, *limit;
        struct command_process process; /* pid 0: it has exited */
        bool killed;
        command_end_fn fn;
        void *userdata;
};

static int call(const char *op, const struct command_process *p, json_t **ret)
{
        if (p->pid <= 0)
                return -ESRCH;
        return deputy_call(json_pack("{s:s, s:I, s:I}", "op", op, "pid", (json_int_t)p->pid, "born",
                                     (json_int_t)p->born),
                           ret);
}

int command_process_open(const struct command_process *p)
{
        cleanup_with(closep) int fd = p->pid > 0 ? process_open((pid_t)p->pid) : -1;

        if (fd < 0)
                return p->pid > 0 ? -errno : -ESRCH;
        return call("exists", p, NULL) ?: TAKE_FD(fd);
}

static int on_poll(struct loop *l, void *userdata)
{
        struct command *c = userdata;
        json_auto_t *response = NULL;
        int status = call("reap", &c->process, &response);

        (void)l;
        if (status == STILL_RUNS) {
                loop_timer_arm(c->poll, POLL_MS, 0);
                return 0;
        }
        c->process.pid = 0;
        c->fn(c->killed ? -ETIMEDOUT : status, json_get_text(response, "output"), c->userdata);
        return 0;
}

/* Its whole group: what runs on the other host ends with the connection, or not; the next look tells. */
static int on_limit(struct loop *l, void *userdata)
{
        struct command *c = userdata;

        (void)l;
        (void)call(c->killed ? "kill" : "terminate", &c->process, NULL); /* the timer repeats it */
        c->killed = true;
        loop_timer_arm(c->limit, KILL_AFTER_MS, 0);
        return 0;
}

int command_new(struct loop *loop, const struct command_place *place, int64_t timeout_ms, command_end_fn fn,
                void *userdata, struct command **ret)
{
        cleanup_with(command_freep) struct command *c = calloc(1, sizeof(*c));
        json_auto_t *response = NULL;
        int r;

        if (!c)
                return -ENOMEM;
        c->fn = fn;
        c->userdata = userdata;
        r = deputy_call(json_pack("{s:s, s:s, s:i, s:o}", "op", "fork", "host", place->host, "broker",
                                  (int)place->broker, "command", json_string_nocheck(place->command)),
                        &response);
        if (r < 0)
                return r;
        c->process = (struct command_process){.pid = r, .born = json_get_int(response, "born", 0)};
        r = loop_add_timer(loop, on_poll, c, &c->poll) ?: loop_add_timer(loop, on_limit, c, &c->limit);
        if (r < 0)
                return r;
        loop_timer_arm(c->poll, POLL_MS, 0);
        loop_timer_arm(c->limit, timeout_ms, 0);
        *ret = TAKE_PTR(c);
        return 0;
}

struct command_process command_process(const struct command *c)
{
        return c->process;
}

void command_go(struct command *c)
{
        (void)call("go", &c->process, NULL); /* the next poll reports a failure */
}

struct command *command_free(struct command *c)
{
        if (!c)
                return NULL;
        (void)call("forget", &c->process, NULL); /* it may have exited */
        (void)loop_timer_remove(c->poll);
        (void)loop_timer_remove(c->limit);
        free(c);
        return NULL;
}

/* --- what is said of its end --- */

/* The last line that is not empty says why, with most programs. */
static void last_line(const char *output, char *out, size_t size)
{
        const char *end = output + strlen(output), *begin;
        char line[300];

        while (end > output && strchr(" \r\n", end[-1]))
                end--;
        for (begin = end; begin > output && begin[-1] != '\n';)
                begin--;
        (void)snprintf(line, sizeof(line), "%.*s", (int)MIN(end - begin, (ptrdiff_t)sizeof(line) - 1), begin);
        text_copy(out, size, line);
}

void command_describe(int status, const char *output, char *out, size_t size)
{
        char line[300];

        last_line(output, line, sizeof(line));
        if (status < 0)
                (void)snprintf(out, size, "%s%s%s",
                               status == -ETIMEDOUT ? "timed out" : strerrordesc_np(-status),
                               line[0] ? ": " : "", line);
        else
                (void)snprintf(out, size, "exit status %d%s%s", status, line[0] ? ": " : "", line);
}
