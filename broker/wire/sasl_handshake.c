#include "wire/sasl_handshake.h"
#include "wire/table.h"

static const struct wire_field sasl_handshake_request_fields[] = {
        FIELD(sasl_handshake_request, mechanism, STRING, 0, LAST),
};
const struct wire_message sasl_handshake_request_wire =
        MESSAGE(sasl_handshake_request, "SaslHandshakeRequest", 17, 0, 1, NEVER);

static const struct wire_field sasl_handshake_response_fields[] = {
        FIELD(sasl_handshake_response, error_code, INT16, 0, LAST),
        ARRAY(sasl_handshake_response, mechanisms, STRING, 0, LAST),
};
const struct wire_message sasl_handshake_response_wire =
        MESSAGE(sasl_handshake_response, "SaslHandshakeResponse", 17, 0, 1, NEVER);
