/* Which responses of the API server a client retries. Pure.
 *
 * An API server that has just started rejects valid accounts until it has loaded its roles. A 401 or 403
 * therefore counts only after it has lasted, and even then it says nothing about the requested object. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define API_REJECTION_MS 30000

/* Of one request and its repetitions. It starts zeroed. */
struct api_retry {
        bool is_rejected;
        int64_t since_ms;
};

enum api_outcome {
        API_FINAL,    /* a success, or an error that concerns the request or its object */
        API_RETRY,    /* within the caller's own time limit */
        API_REJECTED, /* without a break for API_REJECTION_MS */
};

/* @status is 0 without a response. */
enum api_outcome api_retry_judge(struct api_retry *r, int status, int64_t now_ms);
