#include "wire/create_acls.h"
#include "wire/table.h"

static const struct wire_field acl_fields[] = {
        FIELD(acl, resource_type, INT8, 0, LAST),
        FIELD(acl, resource_name, STRING, 0, LAST),
        FIELD(acl, resource_pattern_type, INT8, 1, LAST, DEFAULT(3)),
        FIELD(acl, principal, STRING, 0, LAST),
        FIELD(acl, host, STRING, 0, LAST),
        FIELD(acl, operation, INT8, 0, LAST),
        FIELD(acl, permission_type, INT8, 0, LAST),
};
const struct wire_struct acl_wire = STRUCT_TABLE(acl);

static const struct wire_field create_acls_request_fields[] = {
        ARRAY_OF(create_acls_request, creations, acl, 0, LAST),
};
const struct wire_message create_acls_request_wire =
        MESSAGE(create_acls_request, "CreateAclsRequest", 30, 0, 3, 2);

static const struct wire_field create_acls_response_result_fields[] = {
        FIELD(create_acls_response_result, error_code, INT16, 0, LAST),
        FIELD(create_acls_response_result, error_message, STRING, 0, LAST, NULL_FROM(0)),
};
const struct wire_struct create_acls_response_result_wire = STRUCT_TABLE(create_acls_response_result);

static const struct wire_field create_acls_response_fields[] = {
        FIELD(create_acls_response, throttle_time_ms, INT32, 0, LAST),
        ARRAY_OF(create_acls_response, results, create_acls_response_result, 0, LAST),
};
const struct wire_message create_acls_response_wire =
        MESSAGE(create_acls_response, "CreateAclsResponse", 30, 0, 3, 2);
