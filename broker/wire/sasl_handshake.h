/* SaslHandshake (key 17). */
#pragma once

#include "wire/codec.h"

struct sasl_handshake_request {
        struct wire_str mechanism;
};

extern const struct wire_message sasl_handshake_request_wire;

struct sasl_handshake_response {
        int16_t error_code;
        WIRE_ARRAY(struct wire_str) mechanisms;
};

extern const struct wire_message sasl_handshake_response_wire;
