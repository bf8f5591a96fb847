/* Reads kubeconfig files by kubectl's rules: the first file that defines a name or a current context wins,
 * and a relative path is relative to the file that contains it. No error message quotes a secret. Blocks on
 * files; any thread. */
#pragma once

#include <jansson.h>

#include "base/reason.h"

/* The selected context. Members keep their kubeconfig names, and every scalar is a string. */
struct kubeconfig {
        json_t *cluster; /* has a server */
        json_t *user;    /* may be NULL */
        json_t *origin;  /* "context", "namespace", and "files": the absolute paths read, separated by ':' */
};

/* @files: one path, or several separated by ':'; NULL: $KUBECONFIG or ~/.kube/config, of which missing ones
 * are skipped. @context: NULL selects the current one. -EINVAL and @why, also for a setting of this context
 * that is not supported. Release *ret with kubeconfig_done(). */
int kubeconfig_load(const char *files, const char *context, struct kubeconfig *ret, struct reason *why)
        must_check;
/* The same for the text of one file in @dir. */
int kubeconfig_parse(const void *text, size_t len, const char *dir, struct kubeconfig *ret,
                     struct reason *why) must_check;
void kubeconfig_done(struct kubeconfig *k);

/* NULL if the member is missing, empty or not a string. */
const char *kubeconfig_text(const json_t *o, const char *key);
bool kubeconfig_flag(const json_t *o, const char *key);
