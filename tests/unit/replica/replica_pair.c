#include "replica_pair.h"

#include "base/clock.h"
#include "wire/list_offsets.h"

const int32_t both[2] = {1, 2};

/* --- a server that knows two requests --- */

static void reply(struct exchange *x, const struct wire_message *m, const void *body)
{
        struct buf out;

        buf_init(&out, 0);
        assert_int_equal(wire_encode_response(m, x->header.api_version, x->header.correlation_id, body, &out),
                         0);
        net_request_reply(x->net, &out);
        arena_done(&x->arena);
        free(x);
}

static bool is_held(struct exchange *x, struct replica_response *r, const struct fetch_response *body)
{
        struct peer *p = x->peer;
        bool held;

        pthread_mutex_lock(&p->node.lock);
        held = p->holds;
        if (held) {
                x->response = r;
                x->fetched = *body;
                p->held[p->n_held++] = x;
        }
        pthread_mutex_unlock(&p->node.lock);
        return held;
}

static void on_fetched(struct replica_response *r, void *userdata)
{
        struct exchange *x = userdata;
        struct fetch_response body;

        assert_non_null(r);
        body = *(const struct fetch_response *)r->body;
        if (atomic_load(&x->peer->is_kafka))
                body.session_id = -body.session_id;
        if (body.session_id != 0)
                body.session_id += atomic_load(&x->peer->id_shift);
        if (is_held(x, r, &body))
                return;
        reply(x, &fetch_response_wire, &body);
        (void)replica_response_free(r);
}

void let_go(struct exchange *x)
{
        struct replica_response *r = x->response;

        reply(x, &fetch_response_wire, &x->fetched);
        (void)replica_response_free(r);
}

struct exchange *held_answer(struct peer *p, int index)
{
        struct exchange *x = NULL;

        for (int64_t end_ms = clock_mono_ms() + DEADLINE_MS; !x && clock_mono_ms() < end_ms; usleep(500)) {
                pthread_mutex_lock(&p->node.lock);
                x = TAKE_PTR(p->held[index]);
                pthread_mutex_unlock(&p->node.lock);
        }
        assert_non_null(x);
        return x;
}

void hold_answers(struct peer *p, bool holds)
{
        pthread_mutex_lock(&p->node.lock);
        p->holds = holds;
        for (int i = 0; i < p->n_held && !holds; i++)
                if (p->held[i])
                        let_go(TAKE_PTR(p->held[i]));
        pthread_mutex_unlock(&p->node.lock);
}

static void handle(struct exchange *x)
{
        const struct replica_call call = {
                .version = x->header.api_version, .on_done = on_fetched, .userdata = x};
        struct list_offsets_response listed;

        if (x->header.api_key == KEY_FETCH) {
                struct fetch_request *req = x->body;

                atomic_store(&x->peer->longest_wait_ms,
                             MAX(atomic_load(&x->peer->longest_wait_ms), req->max_wait_ms));
                if (req->session_id / (INT32_MAX / 8) < 0)
                        (void)atomic_fetch_add(&x->peer->n_unshardable_ids, 1);
                if (req->session_id != 0)
                        req->session_id -= atomic_load(&x->peer->id_shift);
                if (atomic_load(&x->peer->is_kafka))
                        req->session_id = -req->session_id;
                replica_manager_fetch(x->node->rm, x->body, &call);
                return;
        }
        assert_int_equal(x->header.api_key, 2);
        list_offsets(x->node, x->body, x->header.api_version, &x->arena, &listed);
        reply(x, &list_offsets_response_wire, &listed);
}

static void on_request(struct net_request *r, void *userdata)
{
        struct peer *p = userdata;
        struct exchange *x = calloc(1, sizeof(*x));
        const struct wire_api *api;
        size_t used;

        assert_non_null(x);
        (void)atomic_fetch_add(&p->n_requests, 1);
        x->peer = p;
        x->node = &p->node;
        x->net = r;
        arena_init(&x->arena, 0);
        if (wire_decode_request_header(r->frame.data, r->frame.len, &x->header, &used) < 0) {
                /* The port was somebody else's a moment ago, of whom a client (ZooKeeper's, say) still calls.
                 */
                net_request_abort(r);
                free(x);
                return;
        }
        api = wire_api_find(x->header.api_key);
        x->body = arena_alloc(&x->arena, 1, wire_struct_size(api->request));
        assert_int_equal(wire_decode(api->request, x->header.api_version, r->frame.data + used,
                                     r->frame.len - used, &x->arena, x->body),
                         0);
        handle(x);
}

void open_server(struct peer *p)
{
        const struct net_ops ops = {.on_request = on_request, .userdata = p};
        struct net_limits limits;

        net_limits_default(&limits);
        assert_int_equal(loop_new("peer", &p->loop), 0);
        assert_int_equal(net_server_new(p->loop, "127.0.0.1", p->port, &limits, &ops, &p->server), 0);
        p->port = net_server_port(p->server);
        assert_int_equal(loop_thread_start(p->loop), 0);
}

static void free_server(void *userdata)
{
        struct peer *p = userdata;

        p->server = net_server_free(p->server);
}

void close_server(struct peer *p)
{
        if (!p->loop)
                return;
        assert_int_equal(loop_call(p->loop, free_server, p), 0);
        loop_stop(p->loop);
        loop_thread_join(p->loop);
        p->loop = loop_free(p->loop);
}

void peer_stop(struct peer *p)
{
        replica_manager_shutdown(p->node.rm);
        close_server(p);
        node_stop(&p->node);
}

int pair_setup(void **state)
{
        struct pair *t = calloc(1, sizeof(*t));

        assert_non_null(t);
        for (int i = 0; i < 2; i++) {
                node_init(&t->peers[i].node, i + 1);
                t->peers[i].node.auto_controller = true;
                node_start(&t->peers[i].node);
                open_server(&t->peers[i]);
        }
        *state = t;
        return 0;
}

int pair_teardown(void **state)
{
        struct pair *t = *state;

        for (int i = 0; i < 2; i++)
                replica_manager_shutdown(t->peers[i].node.rm);
        for (int i = 0; i < 2; i++) {
                close_server(&t->peers[i]);
                node_done(&t->peers[i].node);
        }
        free(t);
        return 0;
}

/* --- words --- */

struct lai order(const struct pair *t, int32_t partition, int32_t leader, int32_t epoch)
{
        return (struct lai){.partition = partition,
                            .leader = leader,
                            .epoch = epoch,
                            .replicas = both,
                            .n_replicas = 2,
                            .leader_port = leader > 0 ? t->peers[leader - 1].port : 0};
}

void assign(struct pair *t, int32_t partition, int32_t leader, int32_t epoch)
{
        struct lai l = order(t, partition, leader, epoch);

        assert_int_equal(lai(&t->peers[leader - 1].node, &l), KAFKA_NONE);
        assert_int_equal(lai(&t->peers[2 - leader].node, &l), KAFKA_NONE);
}

void await_end(struct node *n, int32_t partition, int64_t end, int64_t hw)
{
        int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
        struct replica_info i;

        for (;;) {
                info(n, partition, &i);
                if (i.end_offset == end && i.high_watermark == hw)
                        return;
                if (clock_mono_ms() > deadline_ms)
                        fail_msg("partition %d of broker %d: end %ld hw %ld, wanted %ld and %ld", partition,
                                 n->options.broker_id, i.end_offset, i.high_watermark, end, hw);
                usleep(500);
        }
}

void write_one(struct node *n, int32_t partition, int16_t acks, int16_t error)
{
        struct outcome o;

        outcome_init(&o);
        produce_to(n, TOPIC, partition, acks, DEADLINE_MS, &(struct batch){0}, &o);
        outcome_await(&o);
        assert_int_equal(produced(&o)->error_code, error);
        outcome_done(&o);
}

void assert_same_log(struct pair *t, int32_t partition, int64_t end)
{
        struct buf logs[2];

        for (int i = 0; i < 2; i++) {
                struct partition_log *l;
                size_t n;

                buf_init(&logs[i], 0);
                assert_int_equal(log_manager_get(t->peers[i].node.logs, TOPIC, partition, false, &l), 0);
                assert_int_equal(partition_log_end_offset(l), end);
                assert_int_equal(partition_log_read(l, partition_log_start_offset(l), end, 1 << 24, true,
                                                    &logs[i], &n),
                                 0);
        }
        assert_int_equal(logs[0].len, logs[1].len);
        assert_memory_equal(logs[0].data, logs[1].data, logs[0].len);
        buf_done(&logs[0]);
        buf_done(&logs[1]);
}
