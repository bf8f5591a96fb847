/* Requests to a whole broker core: listener, handlers, replicas on a log in memory, and a controller that is
 * not in office. An input is frames, each with two bytes of length before it; they go over one connection.
 * Whatever they say, each answer that comes belongs to its request, in order, and decodes in the request's
 * version.
 *
 * The core is built anew when an input may have changed it, so that each can be repeated alone. */
#include "controller/engine/controller_internal.h"
#include "fuzz.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core.h"
#include "wire/codec.h"

#define MAX_FRAMES     32
#define PATIENCE_TURNS 40 /* without an answer, before the rest is taken to wait for something */

int __wrap_wire_encode_response_around(const struct wire_message *m, int16_t version, int32_t correlation_id,
                                       const void *body, struct buf *out, struct wire_gaps *gaps);
int __real_wire_encode_response_around(const struct wire_message *m, int16_t version, int32_t correlation_id,
                                       const void *body, struct buf *out, struct wire_gaps *gaps);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret);
int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret);

/* Handlers answer what the request's version can say: otherwise the connection would be closed instead. */
int __wrap_wire_encode_response_around(const struct wire_message *m, int16_t version, int32_t correlation_id,
                                       const void *body, struct buf *out, struct wire_gaps *gaps)
{
        int r = __real_wire_encode_response_around(m, version, correlation_id, body, out, gaps);

        FUZZ_CHECK(r == 0);
        return r;
}

/* Requests name hosts to follow. No server is asked for them. */
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret)
{
        struct addrinfo literal = *hints;

        literal.ai_flags |= AI_NUMERICHOST;
        return __real_getaddrinfo(host, service, &literal, ret);
}

struct question {
        const struct wire_api *api;
        int16_t version;
        bool answered;
};

static struct {
        struct fuzz_core *core;
        struct question asked[MAX_FRAMES];
        int32_t n_asked, next; /* whose answer may come */
        struct buf got;
} f;

/* What only looks at things. */
static bool reads_only(int16_t key)
{
        static const int16_t keys[] = {KEY_FETCH,
                                       KEY_LIST_OFFSETS,
                                       KEY_METADATA,
                                       KEY_FIND_COORDINATOR,
                                       KEY_API_VERSIONS,
                                       KEY_OFFSET_FOR_LEADER_EPOCH,
                                       KEY_DESCRIBE_CONFIGS,
                                       KEY_DESCRIBE_LOG_DIRS,
                                       KEY_ALTER_REPLICA_LOG_DIRS,
                                       KEY_DESCRIBE_PRODUCERS,
                                       KEY_DESCRIBE_TOPIC_PARTITIONS,
                                       KEY_LIST_PARTITION_REASSIGNMENTS};

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (keys[i] == key)
                        return true;
        return false;
}

/* Sends a frame whose correlation id says which one it is. Returns whether it may change the core. */
static bool ask(int fd, const uint8_t *data, size_t size)
{
        uint8_t frame[4 + UINT16_MAX] = {0, 0, (uint8_t)(size >> 8), (uint8_t)size};
        int16_t key = size >= 2 ? (int16_t)(data[0] << 8 | data[1]) : -1;

        memcpy(frame + 4, data, size);
        if (size >= 8) {
                memset(frame + 8, 0, 3);
                frame[11] = (uint8_t)f.n_asked;
        }
        f.asked[f.n_asked++] = (struct question){
                .api = wire_api_find(key), .version = size >= 4 ? (int16_t)(data[2] << 8 | data[3]) : -1};
        (void)!send(fd, frame, size + 4,
                    MSG_NOSIGNAL | MSG_DONTWAIT); /* the connection may be closed by now */
        return !reads_only(key);
}

static void check_answer(const uint8_t *data, size_t size)
{
        cleanup_with(arena_donep) struct arena a = {};
        int32_t id =
                size >= 4 ? (int32_t)((uint32_t)data[0] << 24 | data[1] << 16 | data[2] << 8 | data[3]) : -1;
        struct question *q;
        int16_t version;
        void *body;

        FUZZ_CHECK(id >= f.next && id < f.n_asked); /* those without an answer (acks=0) are passed over */
        f.next = id + 1;
        q = &f.asked[id];
        q->answered = true;
        FUZZ_CHECK(q->api);
        version = q->version;
        if (version < q->api->serve_min || version > q->api->serve_max) {
                FUZZ_CHECK(q->api->key == KEY_API_VERSIONS); /* KIP-511 */
                version = 0;
        }
        body = arena_alloc(&a, 1, wire_struct_size(q->api->response));
        FUZZ_CHECK(body && wire_decode_response(q->api->response, version, data, size, &a, &id, body) == 0);
}

/* False when the connection has ended. */
static bool receive(int fd, bool *ret_any)
{
        static uint8_t some[65536];
        ssize_t n;

        while ((n = recv(fd, some, sizeof(some), MSG_DONTWAIT)) > 0) {
                FUZZ_CHECK(buf_append(&f.got, some, (size_t)n) == 0);
                *ret_any = true;
        }
        while (f.got.len >= 4) {
                size_t length = (size_t)f.got.data[0] << 24 | (size_t)f.got.data[1] << 16 |
                                (size_t)f.got.data[2] << 8 | f.got.data[3];

                if (f.got.len < 4 + length)
                        break;
                check_answer(f.got.data + 4, length);
                buf_consume(&f.got, 4 + length);
        }
        return n != 0;
}

/* Returns whether everything was answered, or refused by closing the connection. */
static bool await_answers(int fd)
{
        for (int turns = 0; turns < PATIENCE_TURNS; turns++) {
                bool any = false;

                fuzz_core_run(f.core);
                if (!receive(fd, &any) || f.next == f.n_asked)
                        return true;
                if (any)
                        turns = 0;
                else if (turns > 2)
                        (void)usleep(50); /* another thread has it */
        }
        return false;
}

static bool ask_all(int fd, const uint8_t *data, size_t size)
{
        bool changes = false;

        f.n_asked = f.next = 0;
        while (size > 2 && f.n_asked < MAX_FRAMES) {
                size_t length = MIN((size_t)data[0] << 8 | data[1], size - 2);

                changes = ask(fd, data + 2, length) || changes;
                data += 2 + length;
                size -= 2 + length;
        }
        return changes;
}

static void nothing(void *userdata)
{
        (void)userdata;
}

/* The connection goes, and what the controller was asked is done, one after the other: the check for leaks
 * that follows might take for lost what is on its way there. */
static void settle(void)
{
        fuzz_core_run(f.core);
        FUZZ_CHECK(loop_call(fuzz_core_controller(f.core)->loop, nothing, NULL) == 0);
        fuzz_core_run(f.core);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        bool changed;
        int fd;

        if (!f.core)
                f.core = fuzz_core_new();
        buf_init(&f.got, 0);
        fd = fuzz_core_connect(f.core);
        changed = ask_all(fd, data, size);
        changed = !await_answers(fd) || changed;
        (void)close(fd);
        buf_done(&f.got);
        if (changed)
                f.core = fuzz_core_free(f.core);
        else
                settle();
        return 0;
}
