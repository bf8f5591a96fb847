#include "cli/kafka/hidden_topics.h"

#include <errno.h>
#include <stdio.h>

#include "wire/describe_log_dirs.h"
#include "wire/error.h"

static int check_topic(struct cluster *c, const struct metadata_response *all, struct wire_str topic)
{
        struct metadata_response *one;
        char name[256];
        int r;

        (void)snprintf(name, sizeof(name), "%.*s", topic.len, topic.data);
        if (cluster_topic(all, name))
                return 0;
        r = cluster_metadata(c, name, &one);
        if (r < 0 || one->topics.n < 1 || one->topics.items->error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return r;
        (void)snprintf(c->error, sizeof(c->error),
                       "ACLs hide topic %s from this user; grant Describe on all topics", name);
        return -EPERM;
}

/* Topic ACLs do not filter DescribeLogDirs. */
int hidden_topics_check(struct cluster *c, const struct metadata_response *all)
{
        const struct describe_log_dirs_request req = {.topics.n = -1};
        int r = 0;

        for (int32_t b = 0; r == 0 && b < all->brokers.n; b++) {
                struct describe_log_dirs_response *res;

                if (kafka_admin_ask_broker(&c->kafka, &all->brokers.items[b],
                                           wire_api_find(KEY_DESCRIBE_LOG_DIRS), 4, &req, (void **)&res) < 0)
                        continue;
                for (int32_t i = 0; i < res->results.n; i++)
                        for (int32_t k = 0; r == 0 && k < res->results.items[i].topics.n; k++)
                                r = check_topic(c, all, res->results.items[i].topics.items[k].name);
        }
        return r;
}
