#include "api/surveys.h"

#include "replica/metadata_cache.h"
#include "wire/describe_log_dirs.h"
#include "wire/describe_topic_partitions.h"
#include "wire/metadata.h"

/* Below this, the response costs little more than the change of threads. */
#define LARGE_PARTITIONS 500

static bool asks_for_all(const struct api_request *r)
{
        switch (r->handler->key) {
        case KEY_METADATA:
                return metadata_request_wants_all(r->body, r->header.api_version);
        case KEY_DESCRIBE_LOG_DIRS:
                return ((const struct describe_log_dirs_request *)r->body)->topics.n < 0;
        case KEY_DESCRIBE_TOPIC_PARTITIONS:
                return ((const struct describe_topic_partitions_request *)r->body)->topics.n <= 0;
        default:
                return r->handler->key == KEY_LIST_CONFIG_RESOURCES;
        }
}

bool api_is_large_survey(const struct api_request *r)
{
        return asks_for_all(r) && metadata_cache_has_more_partitions(r->api->env.metadata, LARGE_PARTITIONS);
}
