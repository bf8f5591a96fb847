/* SaslAuthenticate (key 36). */
#pragma once

#include "wire/codec.h"

struct sasl_authenticate_request {
        struct wire_bytes auth_bytes;
};

extern const struct wire_message sasl_authenticate_request_wire;

struct sasl_authenticate_response {
        int16_t error_code;
        struct wire_str error_message; /* may be null */
        struct wire_bytes auth_bytes;
        int64_t session_lifetime_ms; /* v1+ */
};

extern const struct wire_message sasl_authenticate_response_wire;
