/* Refusals are built from the message tables, so every version of every API that uses them is tried. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/split.h"
#include "wire/table.h"

#define ERROR_BYTES "\x7e\x7d"
#define NAME        "the-name"

/* Gives every array one item, and sets every string and UUID. */
static void fill(const struct wire_struct *s, void *body, struct arena *a) /* NOLINT(misc-no-recursion) */
{
        for (const struct wire_field *f = s->fields; f < s->fields + s->n_fields; f++) {
                void *value = f->array ? arena_alloc(a, 1, wire_value_size(f)) : wire_member(f, body);

                if (f->array)
                        memcpy(wire_member(f, body), &(struct wire_any_array){value, 1},
                               sizeof(struct wire_any_array));
                if (f->type == WIRE_STRUCT)
                        fill(f->child, value, a);
                if (f->type == WIRE_STRING)
                        *(struct wire_str *)value = wire_str(NAME);
                if (f->type == WIRE_UUID)
                        memcpy(value, NAME, sizeof(NAME));
        }
}

static int16_t refuse(const struct wire_subject *item, void *userdata)
{
        (void)userdata;
        assert_true(wire_str_equal(item->name, NAME) || !uuid_is_zero(&item->id));
        return 0x7e7d;
}

static void try_version(const struct wire_api *api, int16_t version)
{
        struct wire_split s = {.api = api, .version = version};
        void *request = arena_alloc(&s.arena, 1, wire_struct_size(api->request));
        void *response = arena_alloc(&s.arena, 1, wire_struct_size(api->response));
        cleanup_with(buf_donep) struct buf out = {0};

        fill(&api->request->body, request, &s.arena);
        wire_init(api->response, response);
        assert_int_equal(wire_split(&s, request, refuse, NULL), 0);
        assert_int_equal(wire_encode(api->response, version, wire_split_merge(&s, response), &out), 0);
        assert_non_null(memmem(out.data, out.len, ERROR_BYTES, 2));
        if (api->key != KEY_CREATE_ACLS && api->key != KEY_DELETE_ACLS)
                assert_non_null(memmem(out.data, out.len, NAME, strlen(NAME)));
        s.n = 0;
        assert_int_equal(wire_split(&s, request, refuse, NULL), 0);
        assert_int_equal(s.n, 0);
        arena_done(&s.arena);
}

static void a_refused_item_moves_from_the_request_to_the_response(void **state)
{
        static const int16_t keys[] = {KEY_PRODUCE,
                                       KEY_FETCH,
                                       KEY_LIST_OFFSETS,
                                       KEY_OFFSET_COMMIT,
                                       KEY_CREATE_TOPICS,
                                       KEY_DELETE_TOPICS,
                                       KEY_DELETE_RECORDS,
                                       KEY_OFFSET_FOR_LEADER_EPOCH,
                                       KEY_CREATE_ACLS,
                                       KEY_DELETE_ACLS,
                                       KEY_DESCRIBE_CONFIGS,
                                       KEY_ALTER_CONFIGS,
                                       KEY_CREATE_PARTITIONS,
                                       KEY_ELECT_LEADERS,
                                       KEY_INCREMENTAL_ALTER_CONFIGS,
                                       KEY_ALTER_PARTITION_REASSIGNMENTS,
                                       KEY_OFFSET_DELETE,
                                       KEY_DESCRIBE_USER_SCRAM_CREDENTIALS};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                const struct wire_api *api = wire_api_find(keys[i]);

                for (int16_t v = api->serve_min; v <= api->serve_max; v++)
                        try_version(api, v);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_refused_item_moves_from_the_request_to_the_response),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
