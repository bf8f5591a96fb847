/* A question to a cluster on its way. Internal to controller_client.c and redpanda.c. */
#pragma once

#include "driver/controller_client.h"

enum want { WANT_DRAIN, WANT_BROKER, WANT_CLUSTER };

struct redpanda;

struct controller_call {
        struct http_call *http;
        enum want want;
        int32_t broker;
        controller_result_fn fn;
        void *userdata;
        /* Redpanda: one question may take several requests */
        struct redpanda *redpanda;
        int step;
        enum drain_call verb;
        char base[320], drain_id[DRAIN_TEXT_MAX];
};
