/* Shows the operator the histories between which a recovery cannot choose. */
#pragma once

#include "cli/recover/source_core.h"

/* Prints the znodes in which the two sides of the diverged @s differ. It prints the data of topics and ACLs
 * only, because other znodes hold credentials. */
void difference_print(const struct source *s);
/* Prints which brokers have run since ZooKeeper's backup, and which on ZooKeeper as it is. */
void difference_print_brokers(const struct source *s);
