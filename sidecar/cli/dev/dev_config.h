/* Chooses the ports of an open local cluster, and writes the configuration files of its processes. A function
 * that fails returns -errno after a line on stderr. Main thread. */
#pragma once

#include "cli/dev/dev_image.h"

#define DEV_FIRST_BROKER_CONFIG "broker-1/broker.yaml"

/* Reserves the ports of the stopped processes, saves the cluster and writes the files. The ports that clients
 * expect never change by themselves. Any other that is taken is replaced if the whole cluster is down. */
int dev_config_write(struct dev_cluster *c, const struct dev_image *image) must_check;
