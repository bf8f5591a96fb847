#include "wire/split.h"

#include <assert.h>
#include <errno.h>

#include "wire/table.h"

static const struct wire_field *first_array(const struct wire_struct *s, int16_t version)
{
        size_t i = 0;

        while (!s->fields[i].array || !wire_field_in(&s->fields[i], version)) {
                i++;
                assert(i < s->n_fields);
        }
        return &s->fields[i];
}

/* The first member of that type in an item of @array, or the item itself; NULL if there is none. */
static void *key_member(const struct wire_field *array, int16_t version, void *item, enum wire_type type)
{
        for (size_t i = 0; array->child && i < array->child->n_fields; i++) {
                const struct wire_field *f = &array->child->fields[i];

                if (f->type == type && !f->array && wire_field_in(f, version) &&
                    strcmp(f->name, "error_message") != 0)
                        return wire_member(f, item);
        }
        return array->type == type ? item : NULL;
}

static void copy_if_present(void *to, const void *from, size_t size)
{
        if (to && from)
                memcpy(to, from, size);
}

static bool set_error(const struct wire_struct *s, int16_t version, void *body, int16_t error)
{
        bool found = false;

        for (const struct wire_field *f = s->fields; f < s->fields + s->n_fields; f++) {
                void *member = wire_member(f, body);

                if (!wire_field_in(f, version) || f->array)
                        continue;
                if (strcmp(f->name, "error_code") == 0) {
                        *(int16_t *)member = error;
                        found = true;
                } else if (strcmp(f->name, "error_message") == 0 && wire_field_nullable(f, version)) {
                        *(struct wire_str *)member = WIRE_NULL_STR;
                } else if (f->type == WIRE_INT64) {
                        *(int64_t *)member = -1; /* offsets and IDs are unknown, not zero */
                } else if (f->type == WIRE_RECORDS) {
                        *(struct wire_bytes *)member = wire_str_as_bytes(wire_str(""));
                }
        }
        return found;
}

void wire_set_error(const struct wire_message *m, int16_t version, void *response, int16_t error)
{
        set_error(&m->body, version, response, error);
}

static int refuse_partitions(struct wire_split *s, void *topic, void *refusal, int16_t error)
{
        const struct wire_field *in = first_array(first_array(&s->api->request->body, s->version)->child,
                                                  s->version),
                                *out = first_array(first_array(&s->api->response->body, s->version)->child,
                                                   s->version);
        struct wire_any_array from, to;

        memcpy(&from, wire_member(in, topic), sizeof(from));
        to.n = MAX(from.n, 0);
        to.items = wire_new_array(out->child, (size_t)to.n, &s->arena);
        if (!to.items)
                return -ENOMEM;
        for (size_t i = 0; i < (size_t)to.n; i++) {
                char *partition = (char *)to.items + i * wire_value_size(out);

                copy_if_present(
                        key_member(out, s->version, partition, WIRE_INT32),
                        key_member(in, s->version, (char *)from.items + i * wire_value_size(in), WIRE_INT32),
                        sizeof(int32_t));
                set_error(out->child, s->version, partition, error);
        }
        memcpy(wire_member(out, refusal), &to, sizeof(to));
        return 0;
}

static int refuse(struct wire_split *s, void *item, struct wire_subject subject, size_t n_left, int16_t error)
{
        const struct wire_field *out = first_array(&s->api->response->body, s->version);
        char *refusal;

        if (!s->refusals)
                s->refusals = wire_new_array(out->child, n_left, &s->arena);
        subject.name.data = subject.name.len > 0
                                    ? arena_strndup(&s->arena, subject.name.data, (size_t)subject.name.len)
                                    : "";
        if (!s->refusals || !subject.name.data)
                return -ENOMEM;
        refusal = s->refusals + (size_t)s->n++ * wire_value_size(out);
        copy_if_present(key_member(out, s->version, refusal, WIRE_STRING), &subject.name,
                        sizeof(subject.name));
        copy_if_present(key_member(out, s->version, refusal, WIRE_UUID), &subject.id, sizeof(subject.id));
        copy_if_present(key_member(out, s->version, refusal, WIRE_INT8), &subject.resource_type, 1);
        return set_error(out->child, s->version, refusal, error) ? 0
                                                                 : refuse_partitions(s, item, refusal, error);
}

int wire_split(struct wire_split *s, void *request,
               int16_t (*judge)(const struct wire_subject *item, void *userdata), void *userdata)
{
        const struct wire_field *in = first_array(&s->api->request->body, s->version);
        size_t size = wire_value_size(in);
        struct wire_any_array all;

        assert(s->n == 0);
        memcpy(&all, wire_member(in, request), sizeof(all));
        for (int32_t i = 0; i < all.n; i++) {
                char *item = (char *)all.items + (size_t)i * size;
                struct wire_subject subject = {0};
                int16_t error;

                copy_if_present(&subject.name, key_member(in, s->version, item, WIRE_STRING),
                                sizeof(subject.name));
                copy_if_present(&subject.id, key_member(in, s->version, item, WIRE_UUID), sizeof(subject.id));
                copy_if_present(&subject.resource_type, key_member(in, s->version, item, WIRE_INT8), 1);
                error = judge(&subject, userdata);
                if (error == 0)
                        memmove(item - (size_t)s->n * size, item, size);
                else if (refuse(s, item, subject, (size_t)(all.n - i), error) < 0)
                        return -ENOMEM;
        }
        all.n -= s->n;
        memcpy(wire_member(in, request), &all, sizeof(all));
        return 0;
}

const void *wire_split_merge(struct wire_split *s, const void *response)
{
        const struct wire_field *out = first_array(&s->api->response->body, s->version);
        void *copy = arena_alloc(&s->arena, 1, s->api->response->body.size);
        size_t size = wire_value_size(out);
        struct wire_any_array served, all;

        memcpy(&served, wire_member(out, response), sizeof(served));
        served.n = MAX(served.n, 0);
        all.n = served.n + s->n;
        all.items = arena_alloc(&s->arena, (size_t)all.n, size);
        if (!copy || !all.items)
                return NULL;
        memcpy(copy, response, s->api->response->body.size);
        copy_if_present(all.items, served.items, (size_t)served.n * size);
        copy_if_present((char *)all.items + (size_t)served.n * size, s->refusals, (size_t)s->n * size);
        memcpy(wire_member(out, copy), &all, sizeof(all));
        return copy;
}
