#include "cli/common/yaml_json.h"

#include <string.h>
#include <yaml.h>

#define DEPTH_MAX      32
#define EXPANDED_BYTES ((size_t)64 << 20)
#define NODE_BYTES     64

struct conversion {
        yaml_document_t document;
        size_t bytes;
        bool is_strict;
        struct reason *why;
};

static json_t *convert(struct conversion *c, int index, int depth);

static json_t *reject(struct conversion *c, const yaml_node_t *node, const char *problem)
{
        reason_format(c->why, "line %zu: %s", node->start_mark.line + 1, problem);
        return NULL;
}

static json_t *convert_scalar(struct conversion *c, const yaml_node_t *node)
{
        const char *text = (const char *)node->data.scalar.value;

        c->bytes += node->data.scalar.length;
        if (strlen(text) != node->data.scalar.length)
                return reject(c, node, "a value contains a NUL character");
        if (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
            (!text[0] || strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0))
                return json_null();
        return json_string_nocheck(text);
}

// NOLINTNEXTLINE(misc-no-recursion): limited by DEPTH_MAX
static json_t *convert_sequence(struct conversion *c, const yaml_node_t *node, int depth)
{
        json_auto_t *array = json_array();

        for (const int *i = node->data.sequence.items.start; i < node->data.sequence.items.top; i++)
                if (json_array_append_new(array, convert(c, *i, depth + 1)) < 0)
                        return NULL;
        return TAKE_PTR(array);
}

// NOLINTNEXTLINE(misc-no-recursion): limited by DEPTH_MAX
static json_t *convert_mapping(struct conversion *c, const yaml_node_t *node, int depth)
{
        json_auto_t *object = json_object(), *merged = NULL;

        for (const yaml_node_pair_t *p = node->data.mapping.pairs.start; p < node->data.mapping.pairs.top;
             p++) {
                json_auto_t *key = convert(c, p->key, depth + 1);
                const char *name = json_string_value(key);

                if (!key)
                        return NULL;
                if (!name)
                        return reject(c, node, "a key is not a string");
                if (c->is_strict && json_object_get(object, name))
                        return reject(c, yaml_document_get_node(&c->document, p->key),
                                      "this key is repeated; combine its two entries");
                if (json_object_set_new_nocheck(object, name, convert(c, p->value, depth + 1)) < 0)
                        return NULL;
        }
        merged = json_incref(json_object_get(object, "<<"));
        if (!merged)
                return TAKE_PTR(object);
        (void)json_object_del(object, "<<");
        for (size_t i = 0; i < MAX(json_array_size(merged), (size_t)1); i++)
                if (json_object_update_missing(object, json_array_get(merged, i) ?: merged) < 0)
                        return reject(c, node, "a merge key (<<) needs a mapping, or a list of them");
        return TAKE_PTR(object);
}

// NOLINTNEXTLINE(misc-no-recursion): limited by DEPTH_MAX
static json_t *convert(struct conversion *c, int index, int depth)
{
        const yaml_node_t *node = yaml_document_get_node(&c->document, index);

        if (!node)
                return json_null();
        c->bytes += NODE_BYTES;
        if (depth > DEPTH_MAX || c->bytes > EXPANDED_BYTES)
                return reject(c, node, "too deeply nested or too large");
        if (node->type == YAML_SCALAR_NODE)
                return convert_scalar(c, node);
        return node->type == YAML_SEQUENCE_NODE ? convert_sequence(c, node, depth)
                                                : convert_mapping(c, node, depth);
}

/* A copy of @value with strings in place of numbers and booleans, as convert() gives. */
// NOLINTNEXTLINE(misc-no-recursion): limited by DEPTH_MAX
static json_t *untyped(json_t *value, int depth)
{
        if (!value || depth > DEPTH_MAX)
                return NULL;
        if (json_is_number(value) || json_is_boolean(value)) {
                cleanup_with(freep) char *text = json_dumps(value, JSON_ENCODE_ANY);

                return json_string(text);
        }

        json_auto_t *copy = json_copy(value);

        for (size_t i = 0; i < json_array_size(value); i++)
                if (json_array_set_new(copy, i, untyped(json_array_get(value, i), depth + 1)) < 0)
                        return NULL;
        for (void *i = json_object_iter(copy); i; i = json_object_iter_next(copy, i))
                if (json_object_iter_set_new(copy, i, untyped(json_object_iter_value(i), depth + 1)) < 0)
                        return NULL;
        return TAKE_PTR(copy);
}

static json_t *parse_json(const char *text, size_t len, bool is_strict)
{
        json_auto_t *tree = json_loadb(text, len, is_strict ? JSON_REJECT_DUPLICATES : 0, NULL);

        return untyped(tree, 0);
}

/* Loading takes the square of the depth, so that is checked first. Syntax errors are left to the loader. */
static int check_depth(const void *text, size_t len, struct reason *why)
{
        cleanup_with(yaml_parser_delete) yaml_parser_t parser = {0};
        cleanup_with(yaml_event_delete) yaml_event_t e = {0};
        int depth = 0;

        if (!yaml_parser_initialize(&parser))
                return -EINVAL;
        yaml_parser_set_input_string(&parser, len > 0 ? text : "", len);
        for (; yaml_parser_parse(&parser, &e) && e.type != YAML_STREAM_END_EVENT; yaml_event_delete(&e)) {
                depth += e.type == YAML_SEQUENCE_START_EVENT || e.type == YAML_MAPPING_START_EVENT;
                depth -= e.type == YAML_SEQUENCE_END_EVENT || e.type == YAML_MAPPING_END_EVENT;
                if (depth > DEPTH_MAX + 1)
                        return reason_set(why, "line %zu: too deeply nested or too large",
                                          e.start_mark.line + 1);
        }
        return 0;
}

/* A document after the first would be ignored silently. Empty ones hide nothing. */
static bool has_more(struct conversion *c, yaml_parser_t *parser)
{
        bool has_ended = false, is_empty = true;

        while (!has_ended && is_empty && yaml_parser_load(parser, &c->document)) {
                const yaml_node_t *root = yaml_document_get_root_node(&c->document);

                has_ended = !root;
                is_empty = !root || (root->type == YAML_SCALAR_NODE && root->data.scalar.length == 0);
                yaml_document_delete(&c->document);
        }
        if (!has_ended)
                reason_format(c->why, "it has several YAML documents; combine them into one");
        return !has_ended;
}

int yaml_to_json(const void *text, size_t len, bool is_strict, json_t **ret, struct reason *why)
{
        struct conversion c = {.why = why, .is_strict = is_strict};
        json_t *tree = NULL;
        yaml_parser_t parser;

        reason_format(why, "out of memory");
        if (check_depth(text, len, why) < 0 || !yaml_parser_initialize(&parser))
                return -EINVAL;
        yaml_parser_set_input_string(&parser, len > 0 ? text : "", len);
        if (yaml_parser_load(&parser, &c.document)) {
                tree = convert(&c, 1, 0);
                yaml_document_delete(&c.document);
                if (tree && is_strict && has_more(&c, &parser))
                        json_decref(TAKE_PTR(tree));
        } else if (parser.error == YAML_READER_ERROR) {
                reason_format(why, "byte %zu: %s; save the file as UTF-8", parser.problem_offset,
                              parser.problem);
        } else if (parser.problem) {
                reason_format(why, "line %zu: invalid YAML: %s", parser.problem_mark.line + 1,
                              parser.problem);
        }
        /* JSON has surrogate pairs and long keys, which YAML 1.1 lacks. */
        if (parser.error != YAML_NO_ERROR)
                tree = parse_json(text, len, is_strict);
        yaml_parser_delete(&parser);
        if (!tree)
                return -EINVAL;
        *ret = tree;
        return 0;
}
