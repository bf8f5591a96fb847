#include "wire/sasl_authenticate.h"
#include "wire/table.h"

static const struct wire_field sasl_authenticate_request_fields[] = {
        FIELD(sasl_authenticate_request, auth_bytes, BYTES, 0, LAST),
};
const struct wire_message sasl_authenticate_request_wire =
        MESSAGE(sasl_authenticate_request, "SaslAuthenticateRequest", 36, 0, 2, 2);

static const struct wire_field sasl_authenticate_response_fields[] = {
        FIELD(sasl_authenticate_response, error_code, INT16, 0, LAST),
        FIELD(sasl_authenticate_response, error_message, STRING, 0, LAST, NULL_FROM(0)),
        FIELD(sasl_authenticate_response, auth_bytes, BYTES, 0, LAST),
        FIELD(sasl_authenticate_response, session_lifetime_ms, INT64, 1, LAST, IGNORABLE),
};
const struct wire_message sasl_authenticate_response_wire =
        MESSAGE(sasl_authenticate_response, "SaslAuthenticateResponse", 36, 0, 2, 2);
