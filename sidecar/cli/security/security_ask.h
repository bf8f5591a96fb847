/* What `stepdown users` and `stepdown acls` share. Errors are those of cluster.h. Main thread. */
#pragma once

#include "cli/kafka/cluster.h"

int security_ask(struct cluster *c, int16_t key, const void *request, void *ret_response) must_check;
/* 0 for no error; else -EPERM, with the cause in c->error. */
int security_check(struct cluster *c, int16_t error, struct wire_str message) must_check;
