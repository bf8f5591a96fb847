/* One group's members and committed offsets, under either protocol. Errors as in group_client.h. */
#pragma once

#include <jansson.h>

#include "cli/groups/group_client.h"

struct group_row {
        struct offset_lookup committed; /* first, so that rows sort like lookups */
        const json_t *member;           /* the partition's owner, or NULL */
        bool selected;
};

struct group_view {
        json_t *summary; /* "group", "type", "state", "assignor"; NULL if the group does not exist */
        json_t *members;
        struct buf rows; /* of struct group_row */
};

/* Fills a zeroed view with one sorted row per committed or assigned partition. */
int group_view_load(struct cluster *c, const char *group, struct group_view *v) must_check;
void group_view_done(struct group_view *v);
/* Appends a row; group_view_merge() sorts the rows and joins those of the same partition. */
int group_view_add(struct cluster *c, struct group_view *v, struct group_row row) must_check;
void group_view_merge(struct group_view *v);
/* Looks up @timestamp for every row. *ret is parallel to the rows. */
int group_view_look_up(struct cluster *c, const struct group_view *v, int64_t timestamp,
                       struct offset_lookup **ret) must_check;

static inline size_t group_view_size(const struct group_view *v)
{
        return v->rows.len / sizeof(struct group_row);
}

static inline json_t *offset_to_json(int64_t offset)
{
        return offset < 0 ? json_null() : json_integer(offset);
}
