/* One interpreter for every message: decode, encode and size from `static const` tables (style.md).
 *
 * Each message is a plain struct that holds all versions, in wire/<api>.h, named after Kafka's schema:
 * struct metadata_request, struct metadata_response, with fields in snake_case (TopicId -> topic_id,
 * nested arrays become struct metadata_response_topic …), and a table `metadata_request_wire`.
 * Any thread; no state. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "wire/types.h"

struct wire_message; /* opaque to users: the table of one message */
struct wire_struct;  /* opaque to users: the table of a struct nested in messages */

int16_t wire_api_key(const struct wire_message *m);
const char *wire_name(const struct wire_message *m);
int16_t wire_min_version(const struct wire_message *m);
int16_t wire_max_version(const struct wire_message *m);
bool wire_is_flexible(const struct wire_message *m, int16_t version);
size_t wire_struct_size(const struct wire_message *m);

/* Decode @len bytes of a body. Fields absent in @version get their default. Unknown tags are skipped,
 * trailing bytes ignored (librdkafka sends some). Slices point into @data, which must live as long.
 * Element counts are bounded by the bytes left before anything is allocated.
 * -EBADMSG: malformed or truncated; -ENOMEM; -EPROTONOSUPPORT: @version outside the table. */
int wire_decode(const struct wire_message *m, int16_t version, const void *data, size_t len, struct arena *a,
                void *ret) must_check;
/* The same, subtracting the array elements at any depth from *@entries_left. -E2BIG: there are more. */
int wire_decode_bounded(const struct wire_message *m, int16_t version, const void *data, size_t len,
                        struct arena *a, size_t *entries_left, void *ret) must_check;
/* Receives the elements of every array of one type, each valid during its call only. The decoded message has
 * those arrays empty, so its memory does not grow with them. An error of @fn ends the decoding. */
struct wire_sink {
        const struct wire_struct *element;
        int (*fn)(void *element, void *userdata);
        void *userdata;
};
/* Like wire_decode(). With a @sink, slices are copied into @a, and @data need not outlive the call. */
int wire_decode_into(const struct wire_message *m, int16_t version, const void *data, size_t len,
                     struct arena *a, const struct wire_sink *sink, void *ret) must_check;
/* Append the encoding to @out; on failure @out is as before. -ENOMEM, -EMSGSIZE (ceiling), -EPROTONOSUPPORT,
 * -EINVAL: a null where @version has no null, or a non-default value of a field that @version cannot carry
 * and that the table marks as not ignorable. */
int wire_encode(const struct wire_message *m, int16_t version, const void *body, struct buf *out) must_check;
/* Fill in the defaults of every field (nullable strings NULL where the schema says so, -1 ids …). */
void wire_init(const struct wire_message *m, void *body);

/* Array elements need their defaults as well (a current_leader of zeros would be sent as broker 0):
 *     topic->partitions.items = WIRE_NEW(arena, fetch_response_partition, n);
 * gives @n elements with defaults filled in, or NULL on -ENOMEM (never for n == 0). */
#define WIRE_NEW(arena, type, n) ((struct type *)wire_new_array(&type##_wire, (n), (arena)))
void *wire_new_array(const struct wire_struct *s, size_t n, struct arena *a) must_check;
void wire_init_struct(const struct wire_struct *s, void *element);

/* --- headers and frames --- */
struct wire_request_header {
        int16_t api_key, api_version;
        int32_t correlation_id;
        struct wire_str client_id; /* may be null */
};
/* Parses header v0 (ControlledShutdown v0 only), v1 or v2 by key and version. *ret_consumed: bytes of the
 * header. For a key or version we do not know only key, version, correlation id and client id (v1 layout) are
 * read. */
int wire_decode_request_header(const void *data, size_t len, struct wire_request_header *ret,
                               size_t *ret_consumed) must_check;
/* A whole frame, length prefix included, appended to @out. */
int wire_encode_request(const struct wire_message *m, int16_t version, int32_t correlation_id,
                        const char *client_id, const void *body, struct buf *out) must_check;
int wire_encode_response(const struct wire_message *m, int16_t version, int32_t correlation_id,
                         const void *body, struct buf *out) must_check;
/* Record batches that are not copied into a frame: whoever sends it sends them from where they are. */
struct wire_gap {
        size_t at;           /* they belong behind so many bytes of the buffer */
        const uint8_t *data; /* as the body has it; NULL: not in memory */
        size_t len;
};
struct wire_gaps {
        struct wire_gap *items; /* the caller's, @max of them; filled in order */
        size_t n, max;
        size_t min_len; /* shorter ones are copied if they are in memory */
        size_t bytes;   /* of all */
};
/* The same, leaving gaps. -ENOSPC: more records are not in memory than there is room for. */
int wire_encode_response_around(const struct wire_message *m, int16_t version, int32_t correlation_id,
                                const void *body, struct buf *out, struct wire_gaps *gaps) must_check;
/* @data: a response frame without its length prefix. Returns the correlation id without checking it. */
int wire_decode_response(const struct wire_message *m, int16_t version, const void *data, size_t len,
                         struct arena *a, int32_t *ret_correlation_id, void *ret) must_check;
int wire_decode_response_into(const struct wire_message *m, int16_t version, const void *data, size_t len,
                              struct arena *a, const struct wire_sink *sink, int32_t *ret_correlation_id,
                              void *ret) must_check;

/* --- the table of API keys --- */
enum { /* Kafka's numbers */
       KEY_PRODUCE = 0,
       KEY_FETCH,
       KEY_LIST_OFFSETS,
       KEY_METADATA,
       KEY_LEADER_AND_ISR,
       KEY_STOP_REPLICA,
       KEY_UPDATE_METADATA,
       KEY_CONTROLLED_SHUTDOWN,
       KEY_OFFSET_COMMIT,
       KEY_OFFSET_FETCH,
       KEY_FIND_COORDINATOR,
       KEY_JOIN_GROUP,
       KEY_HEARTBEAT = 12,
       KEY_LEAVE_GROUP = 13,
       KEY_SYNC_GROUP = 14,
       KEY_DESCRIBE_GROUPS = 15,
       KEY_LIST_GROUPS = 16,
       KEY_SASL_HANDSHAKE = 17,
       KEY_API_VERSIONS = 18,
       KEY_CREATE_TOPICS,
       KEY_DELETE_TOPICS,
       KEY_DELETE_RECORDS,
       KEY_INIT_PRODUCER_ID,
       KEY_OFFSET_FOR_LEADER_EPOCH,
       KEY_ADD_PARTITIONS_TO_TXN,
       KEY_ADD_OFFSETS_TO_TXN,
       KEY_END_TXN,
       KEY_WRITE_TXN_MARKERS,
       KEY_TXN_OFFSET_COMMIT,
       KEY_DESCRIBE_ACLS = 29,
       KEY_CREATE_ACLS = 30,
       KEY_DELETE_ACLS = 31,
       KEY_DESCRIBE_CONFIGS = 32,
       KEY_ALTER_CONFIGS,
       KEY_ALTER_REPLICA_LOG_DIRS = 34,
       KEY_DESCRIBE_LOG_DIRS = 35,
       KEY_SASL_AUTHENTICATE = 36,
       KEY_CREATE_PARTITIONS = 37,
       KEY_DELETE_GROUPS = 42,
       KEY_ELECT_LEADERS = 43,
       KEY_INCREMENTAL_ALTER_CONFIGS,
       KEY_ALTER_PARTITION_REASSIGNMENTS,
       KEY_LIST_PARTITION_REASSIGNMENTS,
       KEY_OFFSET_DELETE = 47,
       KEY_DESCRIBE_CLIENT_QUOTAS = 48,
       KEY_ALTER_CLIENT_QUOTAS = 49,
       KEY_DESCRIBE_USER_SCRAM_CREDENTIALS = 50,
       KEY_ALTER_USER_SCRAM_CREDENTIALS = 51,
       KEY_DESCRIBE_QUORUM = 55,
       KEY_ALTER_PARTITION = 56,
       KEY_DESCRIBE_CLUSTER = 60,
       KEY_DESCRIBE_PRODUCERS = 61,
       KEY_DESCRIBE_TRANSACTIONS = 65,
       KEY_LIST_TRANSACTIONS = 66,
       KEY_ALLOCATE_PRODUCER_IDS = 67,
       KEY_CONSUMER_GROUP_HEARTBEAT = 68,
       KEY_CONSUMER_GROUP_DESCRIBE = 69,
       KEY_LIST_CONFIG_RESOURCES = 74,
       KEY_DESCRIBE_TOPIC_PARTITIONS = 75,
};

struct wire_api {
        int16_t key;
        const char *name;                     /* "Produce" */
        int16_t advertise_min, advertise_max; /* what ApiVersions says; -1, -1: not advertised to clients */
        int16_t serve_min, serve_max;         /* what a request may carry */
        const struct wire_message *request, *response;
};
/* NULL for an unknown key. */
const struct wire_api *wire_api_find(int16_t key);
const struct wire_api *wire_api_all(size_t *ret_n); /* ascending by key */
