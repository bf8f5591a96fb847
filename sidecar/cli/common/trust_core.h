/* With whose rights root may use a file, given who can change it. Pure. */
#pragma once

#include "host/path_writers.h"
#include "host/privilege.h"

enum trust {
        TRUST_ROOT, /* only root and its administrators can change it */
        TRUST_USER, /* root must become a user who can */
        TRUST_NONE, /* whichever user root became, another would gain that user's rights */
};

struct trust_facts {
        struct path_writers writers;
        bool is_administrator[PATH_WRITERS_MAX]; /* by writer: it stands only for people who may act as root
                                                  */
        const struct account *kafka;             /* the users that are known to run Kafka */
        size_t n_kafka;
        const struct account
                *stranger; /* of the first WRITER_USER who is no administrator; NULL if none is */
};

struct trust_verdict {
        enum trust trust;
        const struct account *user;       /* with TRUST_USER; borrowed from the facts */
        const struct path_writer *writer; /* the reason, unless it is TRUST_ROOT */
};

struct trust_verdict trust_judge(const struct trust_facts *f);
