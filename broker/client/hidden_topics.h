/* Metadata silently omits the topics that ACLs hide, so a broker that holds their replicas can look empty.
 * Topic ACLs do not filter DescribeLogDirs, which therefore reveals them. Any thread. */
#pragma once

#include "base/reason.h"
#include "wire/types.h"

struct hidden_topics_probe {
        int32_t broker;
        /* Sends a request to that broker and decodes its response. 0 or -errno. */
        int (*ask)(void *userdata, int16_t key, const void *request, void *response);
        /* Whether the caller's Metadata lists the topic. */
        bool (*is_listed)(void *userdata, struct wire_str topic);
        void *userdata;
};

/* 0: the broker stores no hidden topic. With a reason: -EACCES if it does, or if the user may not find out;
 * -EREMOTEIO if the broker reports an error. An error of `ask`, and -ENOMEM, leave the reason empty. */
int hidden_topics_probe(const struct hidden_topics_probe *p, struct reason *why) must_check;
