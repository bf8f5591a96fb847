#include "kube/api_retry_core.h"

enum api_outcome api_retry_judge(struct api_retry *r, int status, int64_t now_ms)
{
        const bool is_unavailable = status == 0 || status == 408 || status == 429 || status >= 500;

        if (!r->is_rejected)
                r->since_ms = now_ms;
        r->is_rejected = status == 401 || status == 403;
        if (r->is_rejected)
                return now_ms - r->since_ms >= API_REJECTION_MS ? API_REJECTED : API_RETRY;
        return is_unavailable ? API_RETRY : API_FINAL;
}
