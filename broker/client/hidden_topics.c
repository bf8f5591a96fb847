#include "client/hidden_topics.h"

#include "base/buf.h"
#include "wire/describe_log_dirs.h"
#include "wire/error.h"
#include "wire/metadata.h"

/* Appends a struct metadata_request_topic for each topic that the broker stores and Metadata omits. */
static int find_unlisted(const struct hidden_topics_probe *p, struct buf *out, struct reason *why)
{
        struct describe_log_dirs_response res;
        int r = p->ask(p->userdata, KEY_DESCRIBE_LOG_DIRS,
                       &(struct describe_log_dirs_request){.topics.n = -1}, &res);

        if (r < 0)
                return r;
        /* Before version 3 a denial is an empty list. Every broker has a directory. */
        if (res.error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED ||
            (res.error_code == KAFKA_NONE && res.results.n == 0)) {
                reason_format(
                        why, "Kafka denied DescribeLogDirs: grant this user the ACL Describe on the cluster");
                return -EACCES;
        }
        if (res.error_code != KAFKA_NONE) {
                reason_format(why, "DescribeLogDirs failed with %s", kafka_error_name(res.error_code));
                return -EREMOTEIO;
        }
        for (int32_t i = 0; i < res.results.n; i++)
                for (int32_t t = 0; r == 0 && t < res.results.items[i].topics.n; t++) {
                        const struct metadata_request_topic topic = {
                                .name = res.results.items[i].topics.items[t].name};

                        if (!p->is_listed(p->userdata, topic.name))
                                r = buf_append(out, &topic, sizeof(topic));
                }
        return r;
}

int hidden_topics_probe(const struct hidden_topics_probe *p, struct reason *why)
{
        cleanup_with(buf_donep) struct buf unlisted = {0};
        struct metadata_request req = {0};
        struct metadata_response res;
        int r;

        why->text[0] = '\0';
        r = find_unlisted(p, &unlisted, why);
        if (r < 0 || unlisted.len == 0)
                return r;
        /* An unlisted topic may also be new or deleted. Asking for it by name tells them apart. */
        req.topics.items = (void *)unlisted.data;
        req.topics.n = (int32_t)(unlisted.len / sizeof(*req.topics.items));
        r = p->ask(p->userdata, KEY_METADATA, &req, &res);
        for (int32_t i = 0; r == 0 && i < res.topics.n; i++) {
                const struct metadata_response_topic *t = &res.topics.items[i];

                if (t->error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED)
                        continue;
                reason_format(
                        why,
                        "ACLs hide topic %.*s of broker %d: grant this user the ACL Describe on all topics",
                        MIN(MAX(t->name.len, 0), 249), t->name.data, p->broker);
                r = -EACCES;
        }
        return r;
}
