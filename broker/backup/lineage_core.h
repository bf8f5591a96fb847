/* The ancestry of ZooKeeper's content. Pure.
 *
 * A restore branches ZooKeeper's history, and neither clocks nor transaction IDs tell the branches apart. So
 * ZooKeeper holds a lineage, which a broker extends by one *step* when it starts, and when it is the first to
 * read a change of the metadata. Each backup stores the lineage of its content.
 *
 * Steps are numbered in order. Their *writer* is a random ID of one process, which exits when ZooKeeper goes
 * back in time, so the steps of a writer lie on one branch. The last step of each writer thus describes the
 * ancestry completely. Only the latest LINEAGE_MAX_WRITERS are kept: older steps count as not included.
 * A broker's writer begins with the broker's ID and a colon. */
#pragma once

#include <jansson.h>

#include "base/uuid.h"

#define LINEAGE_MAX_WRITERS 1000
#define LINEAGE_WRITER_SIZE 24

struct lineage_step {
        char writer[LINEAGE_WRITER_SIZE];
        int64_t number; /* 0: there is none */
};

/* Zeroed: unknown, as in the backups of format version 3. */
struct lineage {
        json_t *writers;            /* writer -> the number of its last step; never changed in place */
        struct lineage_step head;   /* the last step */
        struct lineage_step change; /* the step that recorded the content */
        int64_t digest;             /* of that content */
};

void lineage_name_writer(int32_t broker, const struct uuid *random, char ret[LINEAGE_WRITER_SIZE]);

void lineage_done(struct lineage *l);
void lineage_assign(struct lineage *to, const struct lineage *from);
/* NULL if it is unknown, or without memory. */
json_t *lineage_to_json(const struct lineage *l);
/* Anything invalid gives an unknown lineage. */
struct lineage lineage_from_json(const json_t *o);

/* Whether @step is known to be an ancestor of @l's head, or that head. */
bool lineage_includes(const struct lineage *l, const struct lineage_step *step);
/* Whether @step is known not to be one: @l cannot have forgotten it. */
bool lineage_excludes(const struct lineage *l, const struct lineage_step *step);
/* Whether @broker has made a step in @l that @other is not known to include. */
bool lineage_has_own_step(const struct lineage *l, int32_t broker, const struct lineage *other);
/* Whether @digest is that of the content which @l has recorded. */
bool lineage_records(const struct lineage *l, int64_t digest);

/* Each returns 0 or -ENOMEM. */
/* Adds a step that leaves the content as it is. */
int lineage_extend(struct lineage *l, const char *writer) must_check;
/* Adds a step that records new content. */
int lineage_record(struct lineage *l, const char *writer, int64_t digest) must_check;
/* Makes all steps of @other ancestors of @l. Extend @l afterwards. */
int lineage_merge(struct lineage *l, const struct lineage *other) must_check;
