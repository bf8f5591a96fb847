/* What an answer is made of: its buffer, and parts that go between the bytes of it. */
#include <assert.h>

#include "net/net_internal.h"

size_t answer_memory(const struct net_request *r)
{
        return r->response.cap + r->parts.held_bytes;
}

void answer_done(struct net_request *r)
{
        buf_done(&r->response);
        if (r->parts.release)
                r->parts.release(r->parts.userdata);
        r->parts = (struct net_parts){0};
}

/* The piece at buffer position @sent, part @part of which @part_sent bytes are gone. */
static bool piece_at(const struct net_request *r, size_t sent, size_t part, size_t part_sent,
                     struct net_part *ret)
{
        size_t until = part < r->parts.n ? r->parts.items[part].at : r->response.len;

        if (sent < until) {
                *ret = (struct net_part){.data = r->response.data + sent, .len = until - sent};
                return true;
        }
        if (part == r->parts.n)
                return false;
        *ret = r->parts.items[part];
        ret->len -= part_sent;
        ret->position += (int64_t)part_sent;
        if (ret->data)
                ret->data = (const uint8_t *)ret->data + part_sent;
        return true;
}

bool answer_next(const struct net_request *r, struct net_part *ret)
{
        return piece_at(r, r->buffer_sent, r->part, r->part_sent, ret);
}

void answer_sent(struct net_request *r, size_t n)
{
        size_t until = r->part < r->parts.n ? r->parts.items[r->part].at : r->response.len;

        if (r->buffer_sent < until) {
                r->buffer_sent += n;
                assert(r->buffer_sent <= until);
                return;
        }
        r->part_sent += n;
        assert(r->part_sent <= r->parts.items[r->part].len);
        if (r->part_sent < r->parts.items[r->part].len)
                return;
        r->part++;
        r->part_sent = 0;
}

/* The pieces of one answer that are in memory, up to the first that is not. */
static size_t gather_one(const struct net_request *r, struct iovec *iov, size_t n, struct net_part *ret_file)
{
        size_t sent = r->buffer_sent, part = r->part, part_sent = r->part_sent, got = 0;
        struct net_part p;

        while (got < n && piece_at(r, sent, part, part_sent, &p)) {
                if (!p.data) {
                        *ret_file = p;
                        break;
                }
                iov[got++] = (struct iovec){.iov_base = (void *)(uintptr_t)p.data, .iov_len = p.len};
                if (sent < (part < r->parts.n ? r->parts.items[part].at : r->response.len)) {
                        sent += p.len;
                } else {
                        part++;
                        part_sent = 0;
                }
        }
        return got;
}

size_t conn_gather(struct net_conn *c, struct iovec *iov, size_t n, struct net_part *ret_file)
{
        size_t got = 0;

        *ret_file = (struct net_part){0};
        list_for_each (it, &c->requests) {
                struct net_request *r = list_entry(it, struct net_request, node);

                if (!r->collected || r->outcome == REQUEST_ABORTED || got == n || ret_file->len > 0)
                        break;
                got += gather_one(r, iov + got, n - got, ret_file);
        }
        return got;
}
