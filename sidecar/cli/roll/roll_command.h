/* Commands on the hosts of a rolling restart.
 *
 * A template's words become a program's arguments as they stand: no shell in between reads what the cluster
 * says its hosts are called. A command begins to run only after its process has been written down, so that
 * whoever takes up the roll of a process that was killed can wait for what is still running. On its loop's
 * thread only. */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/loop.h"

#define COMMAND_WORDS_MAX  64
#define COMMAND_OUTPUT_MAX 8192 /* the end of what it said */

struct command_place { /* what a template's {host}, {broker} and {command} stand for */
        const char *host;
        int32_t broker;
        const char *command;
};

struct command_words { /* NULL-terminated; release with command_words_done() */
        char *words[COMMAND_WORDS_MAX + 1];
        int n;
};

/* Replace {host} and {broker} in @template. NULL on out of memory; free() it. */
char *command_fill(const char *template, const struct command_place *place) must_check;
/* Split @template at blanks ('…', "…" and \ as in a shell), then fill each word. Where {command} is not named
 * the command is the last word. -EINVAL: a quote is left open, or there is no word; -E2BIG; -ENOMEM. */
int command_split(const char *template, const struct command_place *place, struct command_words *ret)
        must_check;
void command_words_done(struct command_words *w);
/* Can it be a host's name or address, and nothing else (no option of the program that is given it)? */
bool command_host_is_sane(const char *host);

struct command_process { /* tells it from a later one with the same number */
        int64_t pid, born;
};

struct command;
/* @status: its exit status, 128 and the signal's number, or -errno when it could not be run or took too long.
 * @output: the end of what it said on both outputs, valid during the call. */
typedef void (*command_end_fn)(int status, const char *output, void *userdata);

/* Has the deputy (cli/common/deputy.h) fork a process for @place, whose command is a template, and hold it
 * until command_go(). -errno. */
int command_new(struct loop *loop, const struct command_place *place, int64_t timeout_ms, command_end_fn fn,
                void *userdata, struct command **ret) must_check;
struct command_process command_process(const struct command *c);
void command_go(struct command *c);
/* Forget it. A process that was let go runs on; one that was not, never runs. */
struct command *command_free(struct command *c);
DEFINE_FREEP(struct command, command_free)

/* For the deputy. It checks the request "fork", with its "host", "broker" and "command", and passes the words
 * to the first function. The second serves the other requests, which affect only such processes. */
int command_serve_fork(const struct command_words *words, json_t *response) must_check;
int command_serve(const json_t *request, json_t *response) must_check;

/* "exit status 255: ssh: …": the last line of what it said, with most programs the reason. */
void command_describe(int status, const char *output, char *out, size_t size);

/* A pidfd of @p, which becomes readable when it ends; -ESRCH: it has. */
int command_process_open(const struct command_process *p) must_check;
