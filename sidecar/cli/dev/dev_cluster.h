/* The directory of a local cluster: its size, its ports and the configuration of its processes.
 *
 *   stepdown-dev.json   marks the directory and stores the ports
 *   zookeeper/          zoo.cfg, data/, zookeeper.log, zookeeper.pid
 *   broker-N/           broker.yaml, sidecar.yaml, data/, the logs and PID files of both
 *
 * The files hold only relative paths, so the directory may have any name and may be moved while the cluster
 * is down. A function that fails returns -errno after a line on stderr. Main thread. */
#pragma once

#include "cli/dev/dev_process.h"

#include "cli/common/cli.h"

#define DEV_BROKERS_MAX 9

struct dev_broker {
        struct dev_process process, sidecar;
        int kafka_port, admin_port;
};

struct dev_cluster {
        const char *dir; /* as the user wrote it, for messages */
        struct dev_process zookeeper;
        int zookeeper_port;
        struct dev_broker brokers[DEV_BROKERS_MAX]; /* the ID is the index plus one */
        int n_brokers;
};

/* Makes @dir the current directory and locks it until this process exits, waiting for any other command on
 * the same cluster. If @n_brokers_if_new is positive, a missing or empty directory becomes a new cluster. */
int dev_cluster_open(const char *dir, int n_brokers_if_new, struct dev_cluster *ret) must_check;
/* Reserves the ports of the stopped processes and writes the configuration files. If the whole cluster is
 * down, a port that is taken is replaced. */
int dev_cluster_configure(struct dev_cluster *c) must_check;
/* Prints the Kafka addresses or the admin URLs, separated by commas. */
void dev_cluster_print_bootstrap(const struct dev_cluster *c, FILE *to);
void dev_cluster_print_endpoints(const struct dev_cluster *c, FILE *to);

/* Prints "stepdown dev: MESSAGE" on stderr and returns @error. */
#define dev_fail(error, ...) cli_fail(error, "dev", __VA_ARGS__)
